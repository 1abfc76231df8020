package telemetry

import "github.com/troupeio/troupe/internal/certwatch"

// certificateMetrics returns the rows of the table that describe TLS certificates.
func certificateMetrics() []metric {
	return []metric{{
		name: "troupe_certificate_expiry_timestamp_seconds",
		help: "Unix time at which a certificate in use expires. The label use is rest, admin, kafka, oauth, oidc or vault, " +
			"and store is key or trust.",
		extra: []string{"use", "store", "file", "subject", "serial"},
		each: func(*view) (points []point) {
			for c, expiry := range certwatch.Expiries() {
				labels := []string{c.Use, c.Store, c.File, c.Subject, c.Serial}
				points = append(points, point{labels: labels, value: float64(expiry.Unix())})
			}
			return points
		},
	}, {
		name:  "troupe_certificate_reload_failed",
		help:  "1 while a changed key store or trust store cannot be loaded, and its last good version stays in use.",
		extra: []string{"use"},
		each: func(*view) (points []point) {
			for use, failed := range certwatch.ReloadFailures() {
				points = append(points, point{labels: []string{use}, value: oneIf(failed)})
			}
			return points
		},
	}}
}
