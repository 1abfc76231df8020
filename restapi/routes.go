package restapi

import (
	"context"
	"net/http"

	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/restapi/access"
)

// api maps the routes to the handlers. Each group of handlers holds only the dependencies that it uses.
type api struct {
	herder  *herderAPI
	plugins *pluginAPI
	watch   *watchAPI
	cluster *clusterAPI
	logs    *logAPI
	mirrors *mirrorAPI
	login   *loginAPI
	copies  *copyAPI
	verify  *verifyAPI
	records *recordAPI
	usage   *usageAPI

	redaction *redaction
	guard     *configGuard
	hasRoles  bool

	metrics http.Handler // nil: /metrics is not served
	hasPage bool
}

// newAPI builds the handlers. serving is canceled when the server stops. sign and forward are nil if there are no
// other nodes.
func newAPI(serving context.Context, o Options, sign *signer, forward *forwarder) *api {
	run := &runner{timeout: o.RequestTimeout, forward: forward}
	redaction := &redaction{herder: o.Herder, plugins: o.Plugins, audits: o.Audit != nil}
	watch := &watchAPI{runner: run, watch: o.Watch, redaction: redaction, clustered: o.Nodes != nil, serving: serving}
	guard := newConfigGuard(o)
	return &api{
		herder:  &herderAPI{runner: run, herder: o.Herder, plugins: o.Plugins, watch: watch},
		plugins: &pluginAPI{runner: run, plugins: o.Plugins},
		watch:   watch,
		cluster: &clusterAPI{runner: run, nodes: o.Nodes, signer: sign, watch: watch, standalone: o.Standalone,
			users: o.Users},
		logs:   &logAPI{runner: run, loggers: o.Loggers, logs: o.Logs, herder: o.Herder, nodes: o.Nodes},
		login:  newLoginAPI(o, forward),
		copies: &copyAPI{runner: run, guard: guard, copier: o.Copier},
		verify: &verifyAPI{runner: run, redaction: redaction, verifier: o.Verifier},
		records: &recordAPI{runner: run, watch: watch, peeker: o.Peeker, internalTopics: o.Limits.InternalTopics,
			hasRoles: o.HasRoles(), unmaskTap: o.UnmaskTap},
		usage:   &usageAPI{runner: run, nodes: o.Nodes},
		mirrors: &mirrorAPI{runner: run, mirrors: o.Mirrors, ports: o.FlowPorts},
		metrics: o.Metrics,
		hasPage: o.Page,

		redaction: redaction,
		guard:     guard,
		hasRoles:  o.HasRoles(),
	}
}

// routes is the table of the API. Each handler is wrapped in its access rule, and in the redaction of its response if
// that has secrets, error texts or several connectors.
func (a *api) routes() []route {
	const mGet, mPost, mPut = http.MethodGet, http.MethodPost, http.MethodPut
	const mPatch, mDelete = http.MethodPatch, http.MethodDelete
	get := func(p string, e endpoint) route { return route{pattern: p, methods: endpoints{mGet: e}} }
	put := func(p string, e endpoint) route { return route{pattern: p, methods: endpoints{mPut: e}} }
	post := func(p string, e endpoint) route { return route{pattern: p, methods: endpoints{mPost: e}} }
	other := func(p, produces string, e endpoint) route {
		r := get(p, e)
		r.produces = produces
		return r
	}
	anyViewer := func(h handler) endpoint { return filtered(access.Viewer, h) }
	hide, guard := a.redaction, a.guard
	records := func(h handler) endpoint { return operator(guard.withinTopics(h)) }
	rs := []route{
		get("/", anyViewer(a.orPage(a.herder.root))),
		get("/health", anyViewer(a.herder.health)),
		get("/health/ready", anyViewer(a.herder.ready)),
		get("/whoami", signedIn(a.whoami)),
		{pattern: "/connectors", body: []string{mPost}, methods: endpoints{
			mGet:  anyViewer(redactList(hide, a.herder.list)),
			mPost: filtered(access.Editor, guard.create(a.herder.create))}},
		{pattern: "/connectors/{connector}", methods: endpoints{
			mGet:    viewer(auditExport(configs(hide, a.herder.info, (*redactor).info))),
			mDelete: editor(guard.record(a.herder.remove))}},
		{pattern: "/connectors/{connector}/config", body: []string{mPut, mPatch}, methods: endpoints{
			mGet:   viewer(configs(hide, a.herder.config, (*redactor).ownConfig)),
			mPut:   editor(guard.put(a.herder.putConfig)),
			mPatch: editor(guard.patch(a.herder.patchConfig))}},
		get("/connectors/{connector}/status", viewer(redacted(hide, a.herder.status, (*redactor).status))),
		post("/connectors/{connector}/restart", operator(redacted(hide, a.herder.restart, (*redactor).status))),
		put("/connectors/{connector}/stop", operator(a.herder.stop)),
		put("/connectors/{connector}/pause", operator(a.herder.pause)),
		put("/connectors/{connector}/resume", operator(a.herder.resume)),
		{pattern: "/connectors/{connector}/tasks", body: []string{mPost}, methods: endpoints{
			mGet:  viewer(configs(hide, a.herder.tasks, (*redactor).taskConfigs)),
			mPost: admin(a.cluster.internalTasks)}},
		put("/connectors/{connector}/fence", admin(a.cluster.internalFence)),
		get("/connectors/{connector}/tasks/{task:int}/status",
			viewer(redacted(hide, a.herder.taskStatus, (*redactor).taskStatus))),
		post("/connectors/{connector}/tasks/{task:int}/restart", operator(a.herder.restartTask)),
		get("/connectors/{connector}/topics", viewer(a.herder.topics)),
		get("/connectors/{connector}/lag", viewer(a.watch.lag)),
		get("/connectors/{connector}/audit", viewer(redacted(hide, a.watch.audit, (*redactor).accounts))),
		get("/connectors/{connector}/events", viewer(redacted(hide, a.watch.events, (*redactor).events))),
		get("/connectors/{connector}/explain", viewer(redacted(hide, a.watch.explain, (*redactor).explanation))),
		{pattern: "/connectors/{connector}/findings", body: []string{mPost}, methods: endpoints{
			mGet:  viewer(redacted(hide, a.watch.findings, (*redactor).ownFindings)),
			mPost: editor(recordBody(a.watch.importFindings))}},
		{pattern: "/connectors/{connector}/findings/dismiss", body: []string{mPost},
			methods: endpoints{mPost: operator(recordBody(redacted(hide, a.watch.dismiss, (*redactor).ownFindings)))}},
		get("/connectors/{connector}/tap",
			records(redacted(hide, hide.auditTap(a.records.tap), (*redactor).allStrings))),
		get("/connectors/{connector}/dlq",
			records(revealing(auditlog.Records, redacted(hide, a.watch.letters, (*redactor).letters)))),
		{pattern: "/connectors/{connector}/dlq/replay", body: []string{mPost},
			methods: endpoints{mPost: records(recordBody(a.watch.replay))}},
		{pattern: "/connectors/{connector}/dlq/discard", body: []string{mPost},
			methods: endpoints{mPost: records(recordBody(a.watch.discard))}},
		{pattern: "/connectors/{connector}/signals", body: []string{mPost},
			methods: endpoints{mPost: operator(recordBody(a.watch.signal))}},
		{pattern: "/connectors/{connector}/remainders", methods: endpoints{
			mGet: editor(a.herder.remainders), mDelete: editor(a.herder.remainders)}},
		put("/connectors/{connector}/topics/reset", editor(a.herder.resetTopics)),
		{pattern: "/connectors/{connector}/offsets", body: []string{mPatch}, methods: endpoints{
			mGet:    viewer(redacted(hide, a.herder.offsets, (*redactor).offsets)),
			mPatch:  editor(hide.recordOffsets(guard.offsets(a.herder.alterOffsets))),
			mDelete: editor(a.herder.resetOffsets)}},
		get("/connectors/{connector}/series", viewer(a.watch.series)),
		get("/connectors/{connector}/history", viewer(configs(hide, a.watch.history, (*redactor).history))),
		get("/connectors/{connector}/mirror", viewer(redacted(hide, a.mirrors.status, (*redactor).allStrings))),
		{pattern: "/connectors/{connector}/mirror/cutover", body: []string{mPost}, methods: endpoints{
			mPost: editor(guard.withinTopics(recordBody(redacted(hide, a.mirrors.cutover, (*redactor).allStrings))))}},
		get("/mirror/flows", anyViewer(a.mirrors.flows)),
		get("/series", anyViewer(a.watch.sparklines)),
		get("/flow", anyViewer(a.watch.flow)),
		get("/topics", filtered(access.Editor, a.records.topics)),
		get("/topics/{topic}/records", filtered(access.Operator, a.records.records)),
		get("/cluster/usage", anyViewer(a.usage.list)),
		get("/cluster/instances", admin(a.ownInstances)),
		get("/cluster/series", admin(a.seriesSince)),
		get("/connector-plugins", anyViewer(a.plugins.listPlugins)),
		get("/connector-plugins/{plugin}/config", anyViewer(a.plugins.pluginConfig)),
		{pattern: "/connector-plugins/{plugin}/config/validate", body: []string{mPut},
			methods: endpoints{mPut: filtered(access.Editor, guard.validate(a.plugins.validate))}},
		get("/plugins", anyViewer(a.plugins.summaries)),
		{pattern: "/config/check", body: []string{mPost},
			methods: endpoints{mPost: filtered(access.Editor, guard.validate(a.plugins.check))}},
		{pattern: "/config/tables", body: []string{mPost},
			methods: endpoints{mPost: filtered(access.Editor, guard.validate(a.plugins.tables))}},
		{pattern: "/copies", body: []string{mPost}, methods: endpoints{mPost: filtered(access.Editor, a.copies.start)}},
		{pattern: "/copies/plan", body: []string{mPost},
			methods: endpoints{mPost: filtered(access.Editor, a.copies.plan)}},
		get("/copies/{copy}/progress", anyViewer(a.copies.progress)),
		get("/cluster", anyViewer(redacted(hide, a.cluster.view, (*redactor).clusterView))),
		get("/cluster/tasks", anyViewer(redacted(hide, a.watch.ownTasks, (*redactor).reports))),
		get("/logs", anyViewer(redacted(hide, a.logs.log, (*redactor).logLines))),
		get("/cluster/logs", anyViewer(redacted(hide, a.logs.clusterLog, (*redactor).clusterLog))),
		get("/errors", anyViewer(redacted(hide, a.watch.recentErrors, (*redactor).recentErrors))),
		other("/events", "text/event-stream", anyViewer(a.watch.stream)),
		{pattern: "/cluster/acks", body: []string{mPost}, methods: endpoints{mPost: admin(a.cluster.acknowledge)}},
		post("/cluster/nodes/{node}/drain", admin(a.cluster.drain(true))),
		post("/cluster/nodes/{node}/undrain", admin(a.cluster.drain(false))),
		other("/openapi.yaml", "application/yaml", signedIn(a.openAPI)),
		other("/ui", "text/html", signedIn(a.page)),
		other("/ui/{file}", "*/*", signedIn(a.page)),
		other("/ui/{folder}/{file}", "*/*", signedIn(a.page)),
	}
	rs = append(rs, a.verify.routes(guard)...)
	if a.metrics != nil {
		rs = append(rs, other("/metrics", "text/plain", anyViewer(a.serveMetrics)))
	}
	return append(hide.inErrors(rs), a.login.routes()...)
}

func (a *api) adminRoutes() []route {
	return []route{
		{pattern: "/admin/loggers", methods: endpoints{http.MethodGet: admin(a.logs.listLoggers)}},
		{pattern: "/admin/loggers/{logger}", body: []string{http.MethodPut}, methods: endpoints{
			http.MethodGet: admin(a.logs.logger),
			http.MethodPut: admin(recordBody(a.logs.setLogger))}},
	}
}

func (a *api) openAPI(w http.ResponseWriter, _ *request) {
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = w.Write(openapi)
}
