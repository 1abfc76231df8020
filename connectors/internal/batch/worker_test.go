package batch

import (
	"context"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest/workertest"
	"github.com/troupeio/troupe/internal/contract"
)

type probeConnector struct{}

func (probeConnector) Start(context.Context, connectors.ConnectorContext, map[string]string) error {
	return nil
}
func (probeConnector) Stop(context.Context) error { return nil }
func (probeConnector) TaskConfigs(context.Context, int) ([]map[string]string, error) {
	return []map[string]string{{"topics": "t"}}, nil
}

// probeTask passes on its context with each record.
type probeTask struct {
	tc       connectors.SinkTaskContext
	contexts chan connectors.SinkTaskContext
}

func (p *probeTask) Start(_ context.Context, tc connectors.SinkTaskContext, _ map[string]string) error {
	p.tc = tc
	return nil
}

func (p *probeTask) Put(_ context.Context, records []data.Record) error {
	for range records {
		p.contexts <- p.tc
	}
	return nil
}

func (*probeTask) Stop(context.Context) error { return nil }

// TestWorkerServesBuffer: a running worker gives the task the context and the reporter that the buffer needs.
func TestWorkerServesBuffer(t *testing.T) {
	contexts := make(chan connectors.SinkTaskContext, 1)
	w := workertest.Run(t, connectors.Plugin{
		Class: "test.Probe", TaskClass: "test.ProbeTask", Kind: connectors.SinkKind,
		Def:          func() *configdef.Def { return configdef.New() },
		NewConnector: func() connectors.Connector { return probeConnector{} },
		NewSinkTask:  func() connectors.SinkTask { return &probeTask{contexts: contexts} },
	}, map[string]string{"topics": "t", "errors.log.enable": "true"})
	w.Produce("t", workertest.Message{Value: []byte("1")})
	w.Await("the record", func() bool { return len(contexts) > 0 })
	tc := <-contexts
	if _, ok := tc.ErrantRecords().(contract.Retainer); !ok {
		t.Error("the worker's reporter cannot retain records")
	}
	served, ok := tc.(contract.Background)
	if !ok {
		t.Fatal("the worker's context lacks a method")
	}
	for p, want := range []bool{true, false} {
		if got, err := served.MaySend(partition(int32(p))); got != want || err != nil {
			t.Errorf("MaySend of partition %d returns %t, %v", p, got, err)
		}
	}
	if served.PutMustYield(0) {
		t.Error("Put must yield without a reason")
	}
	w.Stop()
	if ok, err := served.MaySend(partition(0)); ok || err == nil || !served.PutMustYield(0) {
		t.Errorf("after the stop, MaySend returns %t, %v", ok, err)
	}
}
