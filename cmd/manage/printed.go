package manage

import (
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/restapi"
)

// This file selects the members that -o json and -o yaml print for status, ls, nodes and plugins. Scripts depend
// on them, so they do not follow the REST responses, which have more members and omit empty ones.

// object is a JSON object.
type object = map[string]any

// printedList converts each element. A nil list stays nil, and prints as null.
func printedList[T any](list []T, convert func(T) object) []object {
	if list == nil {
		return nil
	}
	out := make([]object, len(list))
	for i, e := range list {
		out[i] = convert(e)
	}
	return out
}

func printedCluster(v *restapi.ClusterView) object {
	out := object{"group": v.Group, "leader": leader(v), "nodes": printedList(v.Nodes, printedNode)}
	if v.Standstill != nil {
		out["standstill"] = v.Standstill
	}
	return out
}

func printedNode(n restapi.NodeView) object {
	return object{"id": n.ID, "state": n.State, "version": n.Version, "url": n.URL, "labels": n.Labels,
		"connectors": n.Connectors, "tasks": n.Tasks}
}

func printedConnector(k *connector) object {
	instance := func(s restapi.InstanceStatus) object {
		return object{"state": s.State, "worker_id": s.WorkerID, "trace": s.Trace}
	}
	task := func(s restapi.TaskStatus) object {
		out := instance(s.InstanceStatus)
		out["id"] = s.ID
		return out
	}
	placement := func(r cluster.TaskReport) object { return object{"id": r.Task, "node": r.Node} }
	out := object{
		"status": object{
			"connector": instance(k.Status.Connector),
			"tasks":     printedList(k.Status.Tasks, task),
			"type":      k.Status.Type,
		},
		"info": object{"config": k.Info.Config},
		"metrics": object{
			"records_per_second": k.Metrics.Rate,
			"lag_records":        k.Metrics.LagRecords,
			"tasks":              printedList(k.Metrics.Tasks, placement),
		},
	}
	if e := k.Health; e != nil {
		out["health"] = object{"health": e.Health, "healthy": e.Healthy, "cause": e.Cause, "summary": e.Summary}
		if len(e.Findings) > 0 {
			out["findings"] = countFindings(e)
		}
	}
	return out
}

func printedPlugin(p cluster.PluginInfo) object {
	out := object{"class": p.Class, "type": p.Type, "version": nil}
	if p.Version != "" {
		out["version"] = p.Version
	}
	return out
}
