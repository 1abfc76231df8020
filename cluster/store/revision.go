package store

// Revision is one configuration of a connector, or its deletion. The JSON form is a stored format.
type Revision struct {
	Number int               `json:"revision"` // counts from 1 for each connector name; 0: not assigned yet
	At     int64             `json:"at"`       // epoch ms
	Offset int64             `json:"offset"`   // of the record in the config topic
	User   string            `json:"user,omitempty"`
	From   string            `json:"from,omitempty"`
	Config map[string]string `json:"config"` // raw; nil: the connector was deleted
}

// ConfigObserver is called for each connector record of a config store, also while the store catches up. See the
// package comment on callbacks.
type ConfigObserver func(connector string, r Revision)

// Observe sets the store's observer. Call it before the logs start.
func (s *ConfigStore) Observe(o ConfigObserver) { s.state.observer = o }

// Observe sets the store's observer. Call it before the first write.
func (s *MemoryConfigStore) Observe(o ConfigObserver) { s.state.observer = o }

// observe reports the record that is being applied.
func (c *configState) observe(name string, config map[string]string, offset int64) {
	if c.observer != nil {
		c.observer(name,
			Revision{At: c.at.UnixMilli(), Offset: offset, User: c.cause.User, From: c.cause.From, Config: config})
	}
}

// HistoryTopic is the topic of earlier connector configurations; it has one partition.
func HistoryTopic(name string, replicas int16, settings map[string]string) Topic {
	return Topic{Name: name, Setting: "config.history.topic", Purpose: "earlier connector configurations",
		Partitions: 1, Replicas: replicas, Settings: settings, Single: true}
}
