package pipeline

// reportLosses reports what the steps have lost in a batch.
func (c *Chain) reportLosses() {
	for i := range c.Steps {
		c.Steps[i].Losses.Report()
	}
}

// scanWritten finds the NULLs that the converters have replaced in the records of a source batch.
func (c *Converters) scanWritten(b *Batch) {
	if h := c.host; h != nil && h.transforms.hosted && h.conversions.hosted {
		return // the converters' input may never have left the plugin host
	}
	keys, values, headers := c.Key.Losses, c.Value.Losses, c.HeaderLosses
	if keys == nil && values == nil && headers == nil {
		return
	}
	for i := range b.Records {
		if b.States[i] != Live {
			continue
		}
		r := &b.Records[i]
		if keys != nil && r.KeySchema != nil {
			keys.Scan(r.KeySchema, r.Key)
		}
		if values != nil {
			values.Scan(r.ValueSchema, r.Value)
		}
		for j := 0; headers != nil && j < r.Headers.Len(); j++ {
			h := r.Headers.At(j)
			headers.Scan(h.Schema, h.Value)
		}
	}
}

// reportLosses reports what the converters have lost in a batch.
func (c *Converters) reportLosses() {
	c.Key.Losses.Report()
	c.Value.Losses.Report()
	c.HeaderLosses.Report()
}
