package restapi

import (
	"context"
	"net/http"
)

// api maps the routes to the handlers. Each group of handlers holds only the dependencies that it uses.
type api struct {
	herder  *herderAPI
	plugins *pluginAPI
	watch   *watchAPI
	cluster *clusterAPI
	logs    *logAPI

	metrics http.Handler // nil: /metrics is not served
	hasPage bool
}

// newAPI builds the handlers. serving is canceled when the server stops. sign and forward are nil if there are no
// other nodes.
func newAPI(serving context.Context, o Options, sign *signer, forward *forwarder) *api {
	run := &runner{timeout: o.RequestTimeout, forward: forward}
	watch := &watchAPI{runner: run, watch: o.Watch, clustered: o.Nodes != nil, serving: serving}
	return &api{
		herder:  &herderAPI{runner: run, herder: o.Herder, plugins: o.Plugins, watch: watch},
		plugins: &pluginAPI{runner: run, plugins: o.Plugins},
		watch:   watch,
		cluster: &clusterAPI{runner: run, nodes: o.Nodes, signer: sign, watch: watch, standalone: o.Standalone},
		logs:    &logAPI{runner: run, loggers: o.Loggers, logs: o.Logs, herder: o.Herder},
		metrics: o.Metrics,
		hasPage: o.Page,
	}
}

// routes is the table of the interface.
func (a *api) routes() []route {
	get := func(p string, h handler) route {
		return route{pattern: p, methods: map[string]handler{http.MethodGet: h}}
	}
	put := func(p string, h handler) route {
		return route{pattern: p, methods: map[string]handler{http.MethodPut: h}}
	}
	const mPost, mPut, mPatch = http.MethodPost, http.MethodPut, http.MethodPatch
	post := func(p string, h handler) route {
		return route{pattern: p, methods: map[string]handler{http.MethodPost: h}}
	}
	other := func(p, produces string, h handler) route {
		r := get(p, h)
		r.produces = produces
		return r
	}
	rs := []route{
		get("/", a.herder.root),
		get("/health", a.herder.health),
		get("/health/ready", a.herder.ready),
		{pattern: "/connectors", body: []string{mPost},
			methods: map[string]handler{http.MethodGet: a.herder.list, mPost: a.herder.create}},
		{pattern: "/connectors/{connector}",
			methods: map[string]handler{http.MethodGet: a.herder.info, http.MethodDelete: a.herder.remove}},
		{pattern: "/connectors/{connector}/config", body: []string{mPut, mPatch},
			methods: map[string]handler{http.MethodGet: a.herder.config, mPut: a.herder.putConfig,
				mPatch: a.herder.patchConfig}},
		get("/connectors/{connector}/status", a.herder.status),
		post("/connectors/{connector}/restart", a.herder.restart),
		put("/connectors/{connector}/stop", a.herder.stop),
		put("/connectors/{connector}/pause", a.herder.pause),
		put("/connectors/{connector}/resume", a.herder.resume),
		{pattern: "/connectors/{connector}/tasks", body: []string{mPost},
			methods: map[string]handler{http.MethodGet: a.herder.tasks, mPost: a.cluster.internalTasks}},
		put("/connectors/{connector}/fence", a.cluster.internalFence),
		get("/connectors/{connector}/tasks/{task:int}/status", a.herder.taskStatus),
		post("/connectors/{connector}/tasks/{task:int}/restart", a.herder.restartTask),
		get("/connectors/{connector}/topics", a.herder.topics),
		get("/connectors/{connector}/lag", a.watch.lag),
		get("/connectors/{connector}/audit", a.watch.audit),
		get("/connectors/{connector}/events", a.watch.events),
		get("/connectors/{connector}/explain", a.watch.explain),
		get("/connectors/{connector}/series", a.watch.series),
		get("/connectors/{connector}/history", a.watch.history),
		get("/series", a.watch.sparklines),
		get("/flow", a.watch.flow),
		get("/cluster/series", a.seriesSince),
		get("/connectors/{connector}/tap", a.watch.tap),
		get("/connectors/{connector}/dlq", a.watch.letters),
		{pattern: "/connectors/{connector}/dlq/replay", body: []string{mPost},
			methods: map[string]handler{mPost: a.watch.replay}},
		put("/connectors/{connector}/topics/reset", a.herder.resetTopics),
		{pattern: "/connectors/{connector}/offsets", body: []string{mPatch},
			methods: map[string]handler{http.MethodGet: a.herder.offsets, mPatch: a.herder.alterOffsets,
				http.MethodDelete: a.herder.resetOffsets}},
		get("/connector-plugins", a.plugins.listPlugins),
		get("/connector-plugins/{plugin}/config", a.plugins.pluginConfig),
		{pattern: "/connector-plugins/{plugin}/config/validate", body: []string{mPut},
			methods: map[string]handler{mPut: a.plugins.validate}},
		get("/cluster", a.cluster.view),
		get("/cluster/tasks", a.watch.ownTasks),
		get("/logs", a.logs.log),
		get("/errors", a.watch.recentErrors),
		other("/events", "text/event-stream", a.watch.stream),
		{pattern: "/cluster/acks", body: []string{mPost}, methods: map[string]handler{mPost: a.cluster.acknowledge}},
		post("/cluster/nodes/{node}/drain", a.cluster.drain(true)),
		post("/cluster/nodes/{node}/undrain", a.cluster.drain(false)),
		other("/openapi.yaml", "application/yaml", a.openAPI),
		other("/ui", "text/html", a.page),
		other("/ui/{file}", "*/*", a.page),
	}
	if a.metrics != nil {
		rs = append(rs, other("/metrics", "text/plain", func(w http.ResponseWriter, r *request) {
			a.metrics.ServeHTTP(w, r.Request)
		}))
	}
	return rs
}

func (a *api) adminRoutes() []route {
	return []route{
		{pattern: "/admin/loggers", methods: map[string]handler{http.MethodGet: a.logs.listLoggers}},
		{pattern: "/admin/loggers/{logger}", body: []string{http.MethodPut},
			methods: map[string]handler{http.MethodGet: a.logs.logger, http.MethodPut: a.logs.setLogger}},
	}
}

func (a *api) openAPI(w http.ResponseWriter, _ *request) {
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = w.Write(openapi)
}
