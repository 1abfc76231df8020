package restapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// herderAPI handles the requests that the herder carries out: connectors, tasks, offsets and health.
type herderAPI struct {
	runner  *runner
	herder  func(context.Context) (cluster.API, error)
	plugins Plugins   // validates a configuration before it is stored
	watch   *watchAPI // supplies expand=metrics
}

// ServerInfo is the response of GET /.
type ServerInfo struct {
	Version string `json:"version"`
	Commit  string `json:"commit"`
	Cluster string `json:"kafka_cluster_id"`
}

func (a *herderAPI) root(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		s, err := herder.Server(ctx)
		if err == nil {
			writeJSON(w, http.StatusOK, ServerInfo{s.Version, s.Commit, s.KafkaClusterID})
		}
		return err
	})
}

// TaskID names a task in a response.
type TaskID struct {
	Connector string `json:"connector"`
	Task      int    `json:"task"`
}

// ConnectorInfo is the response of GET /connectors/{connector}.
type ConnectorInfo struct {
	Name   string            `json:"name"`
	Config map[string]string `json:"config"`
	Tasks  []TaskID          `json:"tasks"`
	Type   string            `json:"type"`
}

func infoOf(i cluster.ConnectorInfo) ConnectorInfo {
	b := ConnectorInfo{Name: i.Name, Config: i.Config, Tasks: []TaskID{}, Type: i.Type}
	for _, t := range i.Tasks {
		b.Tasks = append(b.Tasks, TaskID{t.Connector, t.Task})
	}
	return b
}

// InstanceStatus is the state of a connector instance or of a task.
type InstanceStatus struct {
	State    string  `json:"state"`
	WorkerID string  `json:"worker_id"`
	Version  *string `json:"version"`
	Trace    string  `json:"trace,omitempty"`
}

// TaskStatus is the response of GET /connectors/{connector}/tasks/{task}/status.
type TaskStatus struct {
	ID int `json:"id"`
	InstanceStatus
}

// ConnectorStatus is the response of GET /connectors/{connector}/status.
type ConnectorStatus struct {
	Name      string         `json:"name"`
	Connector InstanceStatus `json:"connector"`
	Tasks     []TaskStatus   `json:"tasks"`
	Type      string         `json:"type"`
	// Rollout is present only with expand=rollout.
	Rollout *cluster.Rollout `json:"rollout,omitempty"`
}

func instanceOf(s cluster.InstanceStatus) InstanceStatus {
	return InstanceStatus{s.State, s.WorkerID, s.Version, s.Trace}
}

func statusOf(s cluster.ConnectorStatus) ConnectorStatus {
	b := ConnectorStatus{Name: s.Name, Connector: instanceOf(s.Connector), Tasks: []TaskStatus{}, Type: s.Type}
	for _, t := range s.Tasks {
		b.Tasks = append(b.Tasks, TaskStatus{t.ID, instanceOf(t.InstanceStatus)})
	}
	return b
}

// ExpandedConnector is one connector in the response of GET /connectors?expand=. It has the requested members.
type ExpandedConnector struct {
	Info    ConnectorInfo    `json:"info,omitzero"`
	Metrics ConnectorMetrics `json:"metrics,omitzero"`
	Status  ConnectorStatus  `json:"status,omitzero"`

	Health *cluster.Explanation `json:"health,omitempty"`
}

func (a *herderAPI) list(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		ctx = cluster.WithOneRead(ctx)
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		names, err := herder.Connectors(ctx)
		if err != nil {
			return err
		}
		expand, ok := r.query["expand"]
		if !ok {
			if names == nil {
				names = []string{}
			}
			writeJSON(w, http.StatusOK, names)
			return nil
		}
		overview, err := a.watch.overview(ctx, expand)
		if err != nil {
			return err
		}
		out := make(map[string]ExpandedConnector)
	next:
		for _, name := range names {
			var one ExpandedConnector
			for _, e := range expand {
				switch e {
				case "status":
					s, err := herder.Status(ctx, name)
					if err == nil {
						one.Status = statusOf(s)
					} else if overview.health[name] == nil {
						continue next // it has no status yet, or is gone
					}
				case "info":
					i, err := herder.Connector(ctx, name)
					if err != nil {
						continue next
					}
					one.Info = infoOf(i)
				case "metrics":
					one.Metrics = overview.metrics(ctx, name)
				case "health":
					if one.Health = overview.health[name]; one.Health == nil {
						continue next
					}
				}
			}
			out[name] = one
		}
		writeJSON(w, http.StatusOK, out)
		return nil
	})
}

func (a *herderAPI) create(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		req, err := readCreate(r)
		if err != nil {
			return err
		}
		initial, err := initialState(req.Initial)
		if err != nil {
			return err
		}
		name := req.name()
		config := req.Config.plain()
		if err := named(config, name); err != nil {
			return err
		}
		checked, err := a.plugins.Check(ctx, config)
		if err != nil {
			return err
		}
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		info, _, err := herder.PutConnector(ctx, name, checked, initial, false)
		if err != nil {
			return err
		}
		w.Header().Set("Location", location(r, "/connectors/", name))
		writeJSON(w, http.StatusCreated, infoOf(info))
		return nil
	})
}

func initialState(t *text) (*connectors.TargetState, error) {
	if t == nil {
		return nil, nil
	}
	for _, s := range []connectors.TargetState{connectors.Started, connectors.Paused, connectors.Stopped} {
		name := s.String()
		if s == connectors.Started {
			name = "RUNNING"
		}
		if strings.EqualFold(string(*t), name) {
			return &s, nil
		}
	}
	return nil, unreadable(fmt.Errorf("initial_state is %q; RUNNING, PAUSED and STOPPED are the states", *t))
}

// named checks the name within a configuration against that of the connector and
// adds it where it is missing.
func named(config map[string]*string, name string) error {
	have, ok := config["name"]
	if !ok {
		config["name"] = &name
		return nil
	}
	if have == nil || *have != name {
		v := "null"
		if have != nil {
			v = *have
		}
		return cluster.Errorf(http.StatusBadRequest, "Connector name configuration (%s) doesn't match connector name in the URL (%s)", v, name)
	}
	return nil
}

// ownBase is this interface's address as the caller knows it, without a slash.
func ownBase(r *request) string {
	if r.TLS != nil {
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

// location is the address of something that was made, escaped as Kafka Connect does
// it: what may stand in a path stays, a slash too.
func location(r *request, path, name string) string {
	var b strings.Builder
	b.WriteString(ownBase(r) + path)
	for i := range len(name) {
		switch c := name[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("-._~!$&'()*+,;=:@/", c) >= 0:
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

func (a *herderAPI) info(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		i, err := herder.Connector(ctx, r.vars["connector"])
		if err == nil {
			writeJSON(w, http.StatusOK, infoOf(i))
		}
		return err
	})
}

func (a *herderAPI) config(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		i, err := herder.Connector(ctx, r.vars["connector"])
		if err == nil {
			writeJSON(w, http.StatusOK, i.Config)
		}
		return err
	})
}

func (a *herderAPI) putConfig(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		config, err := configBody(r)
		if err != nil {
			return err
		}
		name := r.vars["connector"]
		if err := named(config, name); err != nil {
			return err
		}
		checked, err := a.plugins.Check(ctx, config)
		if err != nil {
			return err
		}
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		info, created, err := herder.PutConnector(ctx, name, checked, nil, true)
		if err != nil {
			return err
		}
		status := http.StatusOK
		if created {
			status = http.StatusCreated
			w.Header().Set("Location", location(r, "/connectors/", name))
		}
		writeJSON(w, status, infoOf(info))
		return nil
	})
}

func (a *herderAPI) patchConfig(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		patch, err := configBody(r)
		if err != nil {
			return err
		}
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		info, err := herder.PatchConnector(ctx, r.vars["connector"], patch)
		if err == nil {
			writeJSON(w, http.StatusOK, infoOf(info))
		}
		return err
	})
}

func (a *herderAPI) remove(w http.ResponseWriter, r *request) {
	a.do(w, r, http.StatusNoContent, cluster.API.DeleteConnector)
}
func (a *herderAPI) stop(w http.ResponseWriter, r *request) {
	a.do(w, r, http.StatusNoContent, cluster.API.StopConnector)
}
func (a *herderAPI) pause(w http.ResponseWriter, r *request) {
	a.do(w, r, http.StatusAccepted, cluster.API.Pause)
}
func (a *herderAPI) resume(w http.ResponseWriter, r *request) {
	a.do(w, r, http.StatusAccepted, cluster.API.Resume)
}
func (a *herderAPI) resetTopics(w http.ResponseWriter, r *request) {
	a.do(w, r, http.StatusAccepted, cluster.API.ResetTopics)
}

// do is for requests that name a connector and are answered without a body.
func (a *herderAPI) do(w http.ResponseWriter, r *request, status int,
	f func(cluster.API, context.Context, string) error) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		if err := f(herder, ctx, r.vars["connector"]); err != nil {
			return err
		}
		w.WriteHeader(status)
		return nil
	})
}

func (a *herderAPI) status(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		var s cluster.ConnectorStatus
		var rollout *cluster.Rollout
		if slices.Contains(r.query["expand"], "rollout") {
			s, rollout, err = herder.Rollout(ctx, r.vars["connector"])
		} else {
			s, err = herder.Status(ctx, r.vars["connector"])
		}
		if err == nil {
			body := statusOf(s)
			body.Rollout = rollout
			writeJSON(w, http.StatusOK, body)
		}
		return err
	})
}

func (a *herderAPI) restart(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		req := cluster.RestartRequest{Connector: r.vars["connector"],
			IncludeTasks: strings.EqualFold(r.query.Get("includeTasks"), "true"), OnlyFailed: strings.EqualFold(r.query.Get("onlyFailed"), "true")}
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		if !req.IncludeTasks && !req.OnlyFailed {
			if err := herder.RestartConnector(ctx, req.Connector); err != nil {
				return err
			}
			w.WriteHeader(http.StatusNoContent)
			return nil
		}
		s, err := herder.RestartConnectorAndTasks(ctx, req)
		if err == nil {
			writeJSON(w, http.StatusAccepted, statusOf(s))
		}
		return err
	})
}

// taskConfig is an element of the response of GET /connectors/{connector}/tasks.
type taskConfig struct {
	ID     TaskID            `json:"id"`
	Config map[string]string `json:"config"`
}

func (a *herderAPI) tasks(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		ts, err := herder.Tasks(ctx, r.vars["connector"])
		if err != nil {
			return err
		}
		out := []taskConfig{}
		for _, t := range ts {
			out = append(out, taskConfig{TaskID{t.ID.Connector, t.ID.Task}, t.Config})
		}
		writeJSON(w, http.StatusOK, out)
		return nil
	})
}

func task(r *request) connectors.TaskID {
	n, _ := strconv.ParseInt(r.vars["task"], 10, 32) // the route takes numbers only
	return connectors.TaskID{Connector: r.vars["connector"], Task: int(n)}
}

func (a *herderAPI) taskStatus(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		s, err := herder.TaskStatus(ctx, task(r))
		if err == nil {
			writeJSON(w, http.StatusOK, TaskStatus{s.ID, instanceOf(s.InstanceStatus)})
		}
		return err
	})
}

func (a *herderAPI) restartTask(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		if err := herder.RestartTask(ctx, task(r)); err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	})
}

func (a *herderAPI) topics(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		topics, err := herder.Topics(ctx, r.vars["connector"])
		if err != nil {
			return err
		}
		if topics == nil {
			topics = []string{}
		}
		writeJSON(w, http.StatusOK, map[string]map[string][]string{r.vars["connector"]: {"topics": topics}})
		return nil
	})
}

// Offset is a partition with its offset. Only the connector knows the members of either.
type Offset struct {
	Partition json.RawMessage `json:"partition"`
	Offset    json.RawMessage `json:"offset"`
}

// Offsets is the response of GET /connectors/{connector}/offsets, and the body of a PATCH.
type Offsets struct {
	Offsets []Offset `json:"offsets"`
}

// OffsetsChanged is the response of PATCH and DELETE /connectors/{connector}/offsets.
type OffsetsChanged struct {
	Message string `json:"message"`
}

func (a *herderAPI) offsets(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		offs, err := herder.Offsets(ctx, r.vars["connector"])
		if err != nil {
			return err
		}
		out := Offsets{Offsets: []Offset{}}
		for _, o := range offs {
			out.Offsets = append(out.Offsets, Offset{encodeValue(o.Partition), encodeValue(o.Offset)})
		}
		writeJSON(w, http.StatusOK, out)
		return nil
	})
}

func (a *herderAPI) alterOffsets(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		b, err := readBody(r)
		if err != nil {
			return err
		}
		const needed = "Partitions / offsets need to be provided for an alter offsets request"
		if b == nil {
			return cluster.Errorf(http.StatusBadRequest, needed)
		}
		var list []json.RawMessage
		if _, err := decodeObject(b, map[string]any{"offsets": &list}); err != nil {
			return err
		}
		if len(list) == 0 {
			return cluster.Errorf(http.StatusBadRequest, needed)
		}
		var offs []cluster.Offset
		for _, raw := range list {
			var o Offset
			if ok, err := decodeObject(raw, map[string]any{"partition": &o.Partition, "offset": &o.Offset}); err != nil {
				return err
			} else if !ok {
				return unreadable(errors.New("an element of offsets is null"))
			}
			p, err := valueReader.Read(o.Partition)
			if err != nil {
				return unreadable(err)
			}
			v, err := valueReader.Read(o.Offset)
			if err != nil {
				return unreadable(err)
			}
			if k := p.Kind(); k != data.KindNull && k != data.KindMap {
				return unreadable(errors.New("a partition must be an object"))
			}
			if k := v.Kind(); k != data.KindNull && k != data.KindMap {
				return unreadable(errors.New("an offset must be an object or null"))
			}
			offs = append(offs, cluster.Offset{Partition: p, Offset: v})
		}
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		msg, err := herder.AlterOffsets(ctx, r.vars["connector"], offs)
		if err == nil {
			writeJSON(w, http.StatusOK, OffsetsChanged{msg})
		}
		return err
	})
}

func (a *herderAPI) resetOffsets(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		herder, err := a.herder(ctx)
		if err != nil {
			return err
		}
		msg, err := herder.ResetOffsets(ctx, r.vars["connector"])
		if err == nil {
			writeJSON(w, http.StatusOK, OffsetsChanged{msg})
		}
		return err
	})
}
