// Package kafkajob has the small Kafka operations that the worker, the cluster and connectors share: opening a client,
// creating a topic, and reading ranges of offsets.
package kafkajob
