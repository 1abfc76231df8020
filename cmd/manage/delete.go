package manage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/restapi"
)

func deleteFlags(fs *pflag.FlagSet, c *call) {
	yesFlag(fs, c)
	fs.BoolVar(&c.cleanup, "cleanup", false,
		"also drop a PostgreSQL capture's replication slot, and the publication that Troupe created for it")
	fs.BoolVar(&c.resetOffsets, "reset-offsets", false,
		"also reset the offsets, so that a new connector of this name starts from the beginning")
	fs.DurationVar(&c.wait, "wait", 30*time.Second, "with --reset-offsets: wait up to `DURATION` for the tasks to stop")
}

func remove(ctx context.Context, c *call) error {
	return changeEach(ctx, c, c.args, func(name string) (*operation, error) {
		return nil, deleteConnector(ctx, c, name)
	})
}

func deleteConnector(ctx context.Context, c *call, name string) error {
	var left restapi.Remainders
	listErr := c.get(ctx, at(name)+"/remainders", &left)
	switch unsupported := isStatus(listErr, http.StatusNotFound); {
	case unsupported && c.cleanup:
		return wrong("not deleted: this node's version cannot clean up. Use an upgraded node, or omit --cleanup")
	case unsupported:
		listErr = nil
	case listErr != nil && c.cleanup:
		return fmt.Errorf("not deleted: %w", listErr)
	}
	if ok, err := c.sure(deleteQuestion(c, len(left.Remainders) > 0), name); err != nil || !ok {
		return err
	}
	// The deletion comes last, so that a failed cleanup can be repeated with the stored credentials.
	if c.cleanup && len(left.Remainders) > 0 {
		if err := c.requestState(ctx, name, stopped); err != nil {
			return err
		}
		left.Remainders = nil
		if err := c.do(ctx, http.MethodDelete, at(name)+"/remainders", nil, &left); err != nil {
			return fmt.Errorf("stopped, but not deleted: %w", err)
		}
	}
	if c.resetOffsets {
		if err := stopAndReset(ctx, c, name); err != nil {
			return err
		}
	}
	if err := c.do(ctx, http.MethodDelete, at(name), nil, nil); err != nil {
		return err
	}
	fmt.Fprintf(c.Out, "%s  deleted\n", name)
	if listErr != nil {
		fmt.Fprintf(c.Out, "  %s\n", c.filter.line(listErr.Error()))
	}
	for _, r := range left.Remainders {
		fmt.Fprintf(c.Out, "  %s\n", c.filter.line(describeRemainder(r)))
	}
	if !c.resetOffsets && slices.ContainsFunc(left.Remainders, func(r capture.Remainder) bool { return r.Dropped }) {
		fmt.Fprintln(c.Out, "  The offsets stay, so a new connector of this name needs snapshot.mode=when_needed.")
	}
	return nil
}

func deleteQuestion(c *call, hasSlot bool) string {
	question := "%s: delete it? Its offsets stay."
	if c.resetOffsets {
		question = "%s: delete it and reset its offsets?"
	}
	switch {
	case hasSlot && c.cleanup:
		question += " Its replication slot is dropped, so it can no longer continue."
	case hasSlot:
		question += " Its replication slot stays, unless you use --cleanup."
	}
	return question
}

// stopAndReset waits for the stop first, because a stopping task stores its offsets once more.
func stopAndReset(ctx context.Context, c *call, name string) error {
	stop, err := beginState(ctx, c, name, stopped, stateRequests[stopped].done)
	if err != nil {
		return err
	}
	if await(ctx, c, stop) != nil { // await has printed the reason
		return errors.New("not deleted, because it has not stopped")
	}
	if err := c.do(ctx, http.MethodDelete, at(name)+"/offsets", nil, nil); err != nil {
		return fmt.Errorf("stopped, but not deleted: %w", err)
	}
	fmt.Fprintf(c.Out, "%s  offsets reset\n", name)
	return nil
}

func describeRemainder(r capture.Remainder) string {
	subject := "The " + r.Kind + " " + r.Name
	switch {
	case r.Dropped:
		return subject + " was dropped."
	case r.Reason != "":
		return strings.TrimSpace(subject + " stays in the database, because " + r.Reason + ". " + r.Cost)
	}
	return strings.TrimSpace(subject+" stays in the database. "+r.Cost) + " To drop it, run: " + r.SQL
}
