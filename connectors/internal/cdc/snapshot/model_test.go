package snapshot

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
)

// modelRow is a row without its id. Each write has a new version. The log omits blob unless the write changes it.
type modelRow struct{ version, blob int64 }

type modelTable map[int64]modelRow

type modelChange struct {
	op       cdc.Op
	table    string
	from, to int64 // ids
	row      modelRow
	newBlob  bool
}

// model is a database in memory. It writes seeded transactions whenever a snapshot touches it.
type model struct {
	mu      sync.Mutex
	random  *rand.Rand
	names   []string
	keyless map[string]bool // these tables only get inserts
	states  []map[string]modelTable
	log     [][]modelChange // log[i] leads from states[i] to states[i+1]
	grown   chan struct{}
	budget  int // of the transactions that reads still cause
	version int64

	truncates, toast bool
	lag              bool // a new view may miss the last commit
	outages          int  // reads that still fail
	limits           limits
	rowsRead         int
}

const modelIDs = 24

func newModel(seed uint64, names ...string) *model {
	m := &model{random: rand.New(rand.NewPCG(seed, 1)), names: names, keyless: map[string]bool{},
		grown:  make(chan struct{}),
		limits: limits{rangeRows: 4, blockRows: 3, blockBytes: 1 << 20, chunkBytes: 1 << 20}}
	first := map[string]modelTable{}
	for _, name := range names {
		first[name] = modelTable{}
		for id := range int64(modelIDs) {
			if m.random.IntN(2) == 0 {
				m.version++
				first[name][id] = modelRow{m.version, m.version}
			}
		}
	}
	m.states = append(m.states, first)
	return m
}

func (m *model) now() map[string]modelTable {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.states[len(m.states)-1]
}

// write commits n transactions.
func (m *model) write(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for range n {
		m.commit()
	}
}

// disturb commits some transactions of the budget. The caller holds mu.
func (m *model) disturb() {
	for m.budget > 0 && m.random.IntN(3) == 0 {
		m.budget--
		m.commit()
	}
}

func (m *model) commit() {
	state := maps.Clone(m.states[len(m.states)-1])
	var changes []modelChange
	for range 1 + m.random.IntN(3) {
		name := m.names[m.random.IntN(len(m.names))]
		table := maps.Clone(state[name])
		state[name] = table
		m.version++
		id, other := m.random.Int64N(modelIDs), m.random.Int64N(modelIDs)
		if m.keyless[name] {
			id = modelIDs + m.version
		}
		c := modelChange{op: cdc.Update, table: name, from: id, to: id,
			row: modelRow{m.version, m.version}, newBlob: true}
		old, exists := table[id]
		_, taken := table[other]
		switch dice := m.random.IntN(40); {
		case !exists:
			c.op = cdc.Create
		case dice == 0 && m.truncates:
			c.op = cdc.Truncate
			clear(table)
		case dice < 10:
			c.op = cdc.Delete
		case dice < 20 && !taken:
			c.to = other
		case m.toast:
			c.row.blob, c.newBlob = old.blob, false
		}
		if delete(table, id); c.op == cdc.Create || c.op == cdc.Update {
			table[c.to] = c.row
		}
		changes = append(changes, c)
	}
	m.states, m.log = append(m.states, state), append(m.log, changes)
	close(m.grown)
	m.grown = make(chan struct{})
}

func (m *model) plugin() connectors.Plugin {
	d := &cdc.Dialect{Class: "Model", Name: "model", Metric: "model", Port: 1,
		New: func(*cdc.Settings) (cdc.Database, error) { return m, nil }}
	d.Def = func() *configdef.Def { return modelDef(d) }
	return cdc.Plugin(d)
}

var (
	defOnce   sync.Once
	sharedDef *configdef.Def
)

func modelDef(d *cdc.Dialect) *configdef.Def {
	defOnce.Do(func() { sharedDef = cdc.Define(d) })
	return sharedDef
}

// modelPosition is before change number change of transaction number commit.
type modelPosition struct {
	commit, change int
	inSnapshot     bool
}

func (p modelPosition) PutOffset(b *data.MapBuilder) {
	b.PutString("commit", data.OfInt64(int64(p.commit)))
	b.PutString("change", data.OfInt64(int64(p.change)))
	b.PutString("initial", data.OfBool(p.inSnapshot))
}

// modelSession implements [cdc.Session] and [Database].
type modelSession struct {
	*model
	run      *cdc.Run
	runner   *Runner
	at       modelPosition
	observed int // the number of commits that a view must see
	change   *modelChange
	tables   map[string]*cdc.Table
	source   *data.Schema
}

var placeholder = data.OfInt64(-1)

func (m *model) Connect(_ context.Context, r *cdc.Run) (cdc.Session, error) {
	s := &modelSession{model: m, run: r, tables: map[string]*cdc.Table{},
		source: r.Settings.SourceSchema("model.Source").MustBuild()}
	number := data.PrimitiveSchema(data.Int64, false)
	for _, name := range m.names {
		d := cdc.Definition{ID: cdc.TableID{Schema: "s", Name: name}, Columns: []cdc.Column{
			{Name: "id", Schema: number}, {Name: "version", Schema: number},
			{Name: "blob", Schema: number, Unavailable: placeholder}}}
		if !m.keyless[name] {
			d.Key = []int{0}
		}
		var err error
		if s.tables[name], err = r.Table(d); err != nil {
			return nil, err
		}
	}
	if r.Offset != nil {
		commit, _ := r.Offset.Get("commit")
		change, _ := r.Offset.Get("change")
		initial, _ := r.Offset.Get("initial")
		s.at = modelPosition{int(commit.Int()), int(change.Int()), initial.Bool()}
	}
	return modelStream{s}, nil
}

// modelStream is the [cdc.Session], which has other methods of the same names as [Database].
type modelStream struct{ *modelSession }

func (s modelStream) Inspect(context.Context) (cdc.State, error) {
	return cdc.State{InSnapshot: s.at.inSnapshot}, nil
}

func (s modelStream) Tables(context.Context) ([]cdc.TableID, error) { return nil, nil }

func (s modelStream) Prepare(_ context.Context, p cdc.Plan) error {
	if p.Fresh {
		s.mu.Lock()
		s.at = modelPosition{commit: len(s.log)}
		s.mu.Unlock()
		s.run.Emitter.Advance(s.at)
	}
	s.observed = s.at.commit + min(s.at.change, 1)
	s.runner = New(s.run, p, s.modelSession)
	s.runner.limits = s.limits
	return nil
}

func (s modelStream) Snapshot(ctx context.Context, p cdc.Plan) error {
	s.at.inSnapshot = false
	a := Attempt{During: modelPosition{commit: s.at.commit, inSnapshot: true}, Done: s.at}
	view := &modelView{s.modelSession, s.at.commit}
	if p.Resume {
		s.mu.Lock()
		view.commits, a.View = len(s.log), view
		s.mu.Unlock()
	}
	for range Threads(s.run.Settings) {
		a.Conns = append(a.Conns, &modelConn{s.modelSession, view})
	}
	a.Tables, _ = a.Conns[0].Tables(ctx)
	return s.runner.First(ctx, a)
}

func (s modelStream) Stream(ctx context.Context) error {
	e := s.run.Emitter
	if err := s.runner.Follow(ctx); err != nil {
		return err
	}
	for {
		s.mu.Lock()
		log, grown := s.log, s.grown
		s.mu.Unlock()
		var err error
		if s.at.commit < len(log) {
			err = s.dispatch(log[s.at.commit])
		} else {
			err = e.Wait(func() error {
				select {
				case <-grown:
				case <-ctx.Done():
				}
				return ctx.Err()
			})
		}
		if err != nil {
			return err
		}
	}
}

func (s modelStream) dispatch(changes []modelChange) error {
	e := s.run.Emitter
	if err := e.Begin(cdc.Transaction{}, nil); err != nil {
		return err
	}
	for s.at.change < len(changes) {
		m := &changes[s.at.change]
		s.change = m
		s.at.change++
		c := cdc.Change{Op: m.op, Table: s.tables[m.table], At: s.at, Source: s.Source(nil, "")}
		if m.op == cdc.Delete || m.from != m.to {
			c.Before = []data.Value{data.OfInt64(m.from), data.Null, data.Null}
		}
		if m.op == cdc.Create || m.op == cdc.Update {
			if c.After = m.row.values(m.to); !m.newBlob {
				c.After[2] = placeholder
			}
		}
		if err := e.Emit(&c); err != nil {
			return err
		}
	}
	s.at = modelPosition{commit: s.at.commit + 1}
	return e.Commit(cdc.Transaction{}, s.at)
}

func (s modelStream) Close() {
	if s.runner != nil {
		s.runner.Close()
	}
}

func (r modelRow) values(id int64) []data.Value {
	return []data.Value{data.OfInt64(id), data.OfInt64(r.version), data.OfInt64(r.blob)}
}

func (s *modelSession) Connect(context.Context) (Conn, error) { return &modelConn{session: s}, nil }
func (s *modelSession) Observe()                              { s.observed = s.at.commit + 1 }
func (s *modelSession) Poke()                                 {}

func (s *modelSession) ParseView(text string) (View, error) {
	commits, err := strconv.Atoi(text)
	return &modelView{s, commits}, err
}

func (s *modelSession) Source(_ *cdc.Table, marker string) data.Value {
	values := s.run.Settings.SourceValues(s.source, "db")
	if cdc.SetSourceTime(values, 1); marker != "" {
		values[cdc.SourceSnapshot] = data.OfString(marker)
	}
	return data.OfStruct(data.NewStruct(s.source, values))
}

type modelView struct {
	session *modelSession
	commits int
}

func (v *modelView) String() string { return strconv.Itoa(v.commits) }
func (v *modelView) Includes() bool { return v.session.at.commit < v.commits }
func (v *modelView) Reached() bool  { return v.session.at.commit >= v.commits }
func (v *modelView) Current() bool  { return v.commits >= v.session.observed }

type modelConn struct {
	session *modelSession
	view    *modelView
}

func (c *modelConn) Tables(context.Context) (tables []Table, _ error) {
	for _, name := range c.session.names {
		if id := c.session.tables[name].ID; c.session.run.Settings.Captures(id) {
			tables = append(tables, Table{ID: id})
		}
	}
	return tables, nil
}

func (c *modelConn) Begin(context.Context) (View, error) {
	m := c.session.model
	m.mu.Lock()
	defer m.mu.Unlock()
	m.disturb()
	c.view = &modelView{c.session, len(m.log)}
	if m.lag && len(m.log) > 0 && m.random.IntN(2) == 0 {
		c.view.commits--
	}
	return c.view, nil
}

func (c *modelConn) Open(_ context.Context, id cdc.TableID, s Selection) (Scan, error) {
	m := c.session.model
	m.mu.Lock()
	defer m.mu.Unlock()
	return &modelScan{c.session, c.session.tables[id.Name], m.states[c.view.commits][id.Name], s.Statement == ""}, nil
}

func (c *modelConn) End(context.Context) error { return nil }
func (c *modelConn) InsertMark(context.Context, cdc.TableID, string, string, string) error {
	return nil
}
func (c *modelConn) DeleteMark(context.Context, cdc.TableID, string) error { return nil }
func (c *modelConn) Close()                                                {}

type modelScan struct {
	session *modelSession
	table   *cdc.Table
	rows    modelTable
	ordered bool
}

func keyOf(id int64) Key { return strconv.AppendInt(nil, id, 10) }

func idOf(k Key) int64 {
	id, _ := strconv.ParseInt(string(k), 10, 64)
	return id
}

func (s *modelScan) ids(r Range) []int64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.rows)), func(id int64) bool {
		return (r.After != nil && id <= idOf(r.After)) || (r.Through != nil && id > idOf(r.Through))
	})
}

func (s *modelScan) Order() Order {
	if len(s.table.Key) == 0 || !s.ordered {
		return Order{}
	}
	return Order{Signature: "id", Columns: s.table.Key, Primary: s.table.Key}
}

func (s *modelScan) Read(_ context.Context, r Range, _ *cdc.Arena, each func(*Row) error) error {
	m := s.session.model
	for _, id := range s.ids(r) {
		m.mu.Lock()
		m.disturb()
		m.rowsRead++
		fails := m.outages > 0 && m.random.IntN(12) == 0
		if fails {
			m.outages--
		}
		m.mu.Unlock()
		if fails {
			return connectors.Retriable(errors.New("connection lost"))
		}
		row := Row{Table: s.table, Values: s.rows[id].values(id), Size: 10}
		if s.Order().Signature != "" {
			row.Key = keyOf(id)
		}
		if err := each(&row); err != nil {
			return err
		}
	}
	return nil
}

func (s *modelScan) KeyAt(_ context.Context, r Range, n int) (Key, error) {
	if ids := s.ids(r); n >= 1 && n <= len(ids) {
		return keyOf(ids[n-1]), nil
	}
	return nil, nil
}

func (s *modelScan) Rank(_ context.Context, _ *cdc.Change, before bool, bounds []Key) (int, error) {
	id := s.session.change.to
	if before {
		id = s.session.change.from
	}
	return RankInteger(keyOf(id), bounds, s.Describe), nil
}

func (s *modelScan) Last(ctx context.Context) (Key, error)     { return s.KeyAt(ctx, Range{}, len(s.rows)) }
func (s *modelScan) Count(context.Context, int) (int64, error) { return int64(len(s.rows)), nil }
func (s *modelScan) HasNull(context.Context) (bool, error)     { return false, nil }
func (s *modelScan) Table() *cdc.Table                         { return s.table }
func (s *modelScan) Describe(k Key) string                     { return string(k) }
