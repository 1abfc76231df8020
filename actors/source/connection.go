package source

// KafkaConnection implements contract.Connected.
func (c sourceContext) KafkaConnection() map[string]string {
	if connection := c.r.parts.Load().Connection; connection != nil {
		return connection()
	}
	return nil
}
