package telemetry

import "slices"

// findingsMetric counts a connector's findings by kind and code.
func findingsMetric() metric {
	return metric{name: "troupe_connector_findings", extra: []string{"kind", "code"},
		help: "Open findings of the connector. kind is loss or risk. A code without findings has no series.",
		each: func(v *view) (points []point) {
			for _, f := range v.health.Findings {
				labels := []string{string(f.Kind), f.Code}
				i := slices.IndexFunc(points, func(p point) bool { return slices.Equal(p.labels, labels) })
				if i < 0 {
					i, points = len(points), append(points, point{labels: labels})
				}
				points[i].value++
			}
			return points
		}}
}
