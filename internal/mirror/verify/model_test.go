package verify

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// record is a row of the model's table. The map that holds it is keyed by a hidden row number.
type record struct{ id, a, b int }

// change writes a row, or deletes it if row is nil.
type change struct {
	number int
	row    *record
}

// model is a source table, its copy, and the changes in flight between them.
type model struct {
	mu       sync.Mutex
	random   *rand.Rand
	def      *tabledef.Table
	rows     [2]map[int]record
	inFlight []change
	// step runs under mu, between the rows that are read and while catching up.
	step func()
	// before runs under mu before each read, and may fail it.
	before func(side int, lookup bool) error
	// unmatchable is an ID that no lookup finds, or 0.
	unmatchable int
	stalled     string
	catchUps    int
	scans       int // of the source
}

func newModel(seed uint64, rows int, key ...string) *model {
	m := &model{
		random: rand.New(rand.NewPCG(seed, 0)), rows: [2]map[int]record{{}, {}},
		step: func() {}, before: func(int, bool) error { return nil },
		def: &tabledef.Table{Source: "shop", Schema: "public", Name: "items", Topic: "shop.items", Key: key},
	}
	for _, name := range []string{"id", "a", "b"} {
		m.def.Columns = append(m.def.Columns, tabledef.Column{Name: name, Type: tabledef.Type{Kind: tabledef.Decimal}})
	}
	for n := 1; n <= rows; n++ {
		m.write(n, &record{id: n})
	}
	m.deliver(rows)
	return m
}

func (m *model) apply(side int, c change) {
	if delete(m.rows[side], c.number); c.row != nil {
		m.rows[side][c.number] = *c.row
	}
}

func (m *model) write(number int, row *record) {
	m.apply(sourceSide, change{number, row})
	m.inFlight = append(m.inFlight, change{number, row})
}

func (m *model) deliver(n int) {
	for _, c := range m.inFlight[:n] {
		m.apply(targetSide, c)
	}
	m.inFlight = m.inFlight[n:]
}

func (m *model) catchUp(ctx context.Context) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.catchUps++; m.stalled == "" {
		m.deliver(len(m.inFlight))
	}
	m.step()
	return m.stalled, ctx.Err()
}

// modelReader reads one side of a model. The target spells its numbers differently.
type modelReader struct {
	*model
	side int
}

func (r modelReader) Close() {}

func (r modelReader) Tables(context.Context) ([]*tabledef.Table, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.def == nil {
		return nil, nil
	}
	return []*tabledef.Table{r.def}, nil
}

func (r modelReader) Scan(ctx context.Context, _ *tabledef.Table, yield func(tabledef.Row) error) error {
	return r.read(ctx, nil, yield)
}

func (r modelReader) Lookup(ctx context.Context, _ *tabledef.Table, keys [][]tabledef.Value, yield func(tabledef.Row) error) error {
	ids := map[int]bool{}
	for _, key := range keys {
		id, _ := strconv.ParseFloat(string(key[0]), 64)
		ids[int(id)], ids[int(id)+1] = true, true // a lookup may return additional rows
	}
	delete(ids, r.unmatchable)
	return r.read(ctx, ids, yield)
}

// read yields rows in random order. It is not a snapshot: each row is read at a different time.
func (r modelReader) read(ctx context.Context, ids map[int]bool, yield func(tabledef.Row) error) error {
	r.mu.Lock()
	err := r.before(r.side, ids != nil)
	if ids == nil && r.side == sourceSide {
		r.scans++
	}
	numbers := slices.Collect(maps.Keys(r.rows[r.side]))
	numbers = slices.DeleteFunc(numbers, func(n int) bool { return ids != nil && !ids[r.rows[r.side][n].id] })
	r.mu.Unlock()
	for _, n := range numbers {
		r.mu.Lock()
		r.step()
		row, exists := r.rows[r.side][n]
		r.mu.Unlock()
		if err == nil && exists {
			err = yield(tabledef.Row{r.value(row.id), r.value(row.a), r.value(row.b)})
		}
	}
	if err != nil {
		return err
	}
	return ctx.Err()
}

func (r modelReader) value(n int) tabledef.Value {
	return tabledef.Value(strconv.Itoa(n) + []string{"", ".0"}[r.side])
}

// smallLimits makes a table of a few hundred rows exceed the memory limit.
var smallLimits = limits{
	chunks: 256, bytes: 60 * (rowOverhead + 36), scans: 50, differences: 1000, stableRounds: 3, rounds: 8,
	sampleRows: 100, sampleBytes: 1 << 20,
}

// compare returns the result for the model's table, or nil if the report has none.
func (m *model) compare(t *testing.T, l limits) *gestav1.TableVerification {
	t.Helper()
	c := &comparison{
		limits: l, report: &report{}, catchUp: m.catchUp,
		sources:    map[string]tabledef.SourceReader{"shop": modelReader{m, sourceSide}},
		openTarget: func(context.Context) (tabledef.RowReader, error) { return modelReader{m, targetSide}, nil },
	}
	if err := c.run(t.Context(), []*tabledef.Table{m.def}); err != nil {
		t.Fatal(err)
	}
	if tables := c.report.tables(); len(tables) > 0 {
		return tables[0]
	}
	return nil
}
