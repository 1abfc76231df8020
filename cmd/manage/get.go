package manage

import (
	"context"
	"fmt"
)

// get prints a configuration with its secrets, because apply reads it back.
func get(ctx context.Context, c *call) error {
	var config map[string]string
	if err := c.get(ctx, at(c.args[0])+"/config", &config); err != nil {
		return err
	}
	if c.output == "name" {
		fmt.Fprintln(c.Out, c.args[0])
		return nil
	}
	return c.encodeRaw(withName(config, c.args[0]))
}
