package mysql

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// replica runs a real source against an in-memory log, and applies the log to tables as a mirror does. It fails the
// test if a row does not match the definition that precedes it.
type replica struct {
	*fakeLog
	d *database

	mu          sync.Mutex
	definitions map[string][]*tabledef.Table // all versions, by table name
	rows        map[string][]replicaRow      // by table name
	heads       map[string]map[string]streamHead
	offset      uint64
	counts      map[string]int // of events, by type and table name
}

// replicaRow holds a row's stream key and its values by column ID.
type replicaRow struct {
	key    string
	values map[int]string
}

type streamHead struct {
	source.Stream
	offset uint64
}

// replicate returns a replica whose source is not open yet. By default, it captures all tables of the database.
func (d *database) replicate(m resource.MySQLSource) *replica {
	d.t.Helper()
	r := &replica{
		fakeLog: d.newLog(), d: d, definitions: map[string][]*tabledef.Table{}, rows: map[string][]replicaRow{},
		heads: map[string]map[string]streamHead{}, counts: map[string]int{},
	}
	if m.Tables == nil {
		m.Tables = []string{"*"}
	}
	at := source.Environment{ID: d.name, Name: "shop", Limits: testLimits, Written: r, Definitions: r.latestDefinitions}
	to, err := url.Parse(d.url)
	must(d.t, err)
	to.Path = d.name
	r.connector, err = New(at, &resource.Source{Topic: "{table}", MySQL: &m}, to.String())
	must(d.t, err)
	r.connector.heartbeat = 20 * time.Millisecond
	return r
}

func (r *replica) latestDefinitions(context.Context) (all []*tabledef.Table, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name := range r.definitions {
		all = append(all, r.latest(name))
	}
	return all, nil
}

func (r *replica) latest(table string) *tabledef.Table {
	if all := r.definitions[table]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// End implements source.StreamLister.
func (r *replica) End(context.Context) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.offset + 1, nil
}

// Streams implements source.StreamLister.
func (r *replica) Streams(_ context.Context, topic, _ string, before uint64) iter.Seq2[source.Stream, error] {
	r.mu.Lock()
	heads := maps.Clone(r.heads[topic])
	r.mu.Unlock()
	return func(yield func(source.Stream, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(heads)) {
			if heads[key].offset < before && !yield(heads[key].Stream, nil) {
				return
			}
		}
	}
}

// ForeignStreams implements source.StreamLister.
func (*replica) ForeignStreams(context.Context, string, string, uint64) iter.Seq2[source.Stream, error] {
	return func(func(source.Stream, error) bool) {}
}

// commit applies a batch.
func (r *replica) commit(b source.Batch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if bounds := r.connector.bounds; len(b.Events) > bounds.Events || cdc.TotalSize(b.Events) > bounds.Bytes {
		r.t.Errorf("a batch has %d events and %d bytes", len(b.Events), cdc.TotalSize(b.Events))
	}
	for _, t := range b.Tables {
		r.definitions[t.Name] = append(r.definitions[t.Name], t)
	}
	for _, e := range b.Events {
		if r.heads[e.Topic] == nil {
			r.heads[e.Topic] = map[string]streamHead{}
		}
		if head := r.heads[e.Topic][e.Key]; e.Revision == 0 || e.Revision == head.Revision {
			r.offset++
			r.heads[e.Topic][e.Key] = streamHead{source.Stream{Key: e.Key, Revision: head.Revision + 1, Type: e.Type}, r.offset}
			r.counts[e.Type+" "+e.Topic]++
			r.apply(&e)
		}
	}
	r.write(b)
}

func (r *replica) apply(e *source.Event) {
	var data struct{ Before, After map[string]json.RawMessage }
	must(r.t, json.Unmarshal(e.Data, &data))
	def, rows := r.latest(e.Topic), r.rows[e.Topic]
	if def == nil || e.Type == tabledef.ChangeRefused || data.After != nil && (def.Dropped || len(data.After) > len(def.Columns)) {
		r.t.Fatalf("%s does not match the definition %+v", lineOf(*e), def)
	}
	byID := func(row map[string]json.RawMessage) map[int]string {
		values := map[int]string{}
		for _, c := range def.Columns {
			values[c.ID] = string(row[c.Name])
		}
		return values
	}
	switch before := byID(data.Before); {
	case e.Type == tabledef.TableTruncated:
		rows = nil
	case e.Key != "":
		rows = slices.DeleteFunc(rows, func(row replicaRow) bool { return row.key == e.Key })
	case data.Before != nil:
		if i := slices.IndexFunc(rows, func(row replicaRow) bool { return rowText(def, row.values) == rowText(def, before) }); i >= 0 {
			rows = slices.Delete(rows, i, i+1)
		}
	}
	if data.After != nil {
		rows = append(rows, replicaRow{e.Key, byID(data.After)})
	}
	r.rows[e.Topic] = rows
}

func rowText(def *tabledef.Table, values map[int]string) (text string) {
	for _, c := range def.Columns {
		text += cmp.Or(values[c.ID], "null") + " "
	}
	return text
}

// follow commits batches until ctx is done, or returns the feed's error.
func (r *replica) follow(ctx context.Context) error {
	for {
		b, err := r.feed.Next(ctx)
		if ctx.Err() != nil && err != nil {
			return nil
		}
		if err != nil {
			return err
		}
		r.commit(b)
	}
}

// tryDrain opens the feed if necessary, and commits batches until it has drained or failed.
func (r *replica) tryDrain() (err error) {
	if r.feed == nil {
		if err = r.open(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*testTimeout)
	drained := make(chan error, 1)
	go func() {
		defer cancel()
		_, err := r.feed.(source.Drainer).Drain(ctx)
		if err == nil {
			err = (&cdc.Streams{Queue: r.feed.(*feed).queue}).Flush(ctx)
		}
		drained <- err
	}()
	if err = cmp.Or(r.follow(ctx), <-drained); err != nil {
		r.close()
	}
	if errors.Is(err, source.ErrReopen) {
		return r.tryDrain()
	}
	return err
}

// converge drains the source, and compares the definitions and rows with those that the table reader returns.
func (r *replica) converge() {
	r.t.Helper()
	must(r.t, r.tryDrain())
	reader, err := r.connector.ReadTables(r.t.Context())
	must(r.t, err)
	defer reader.Close()
	tables, err := reader.Tables(r.t.Context())
	must(r.t, err)
	var names []string
	for _, t := range tables {
		names = append(names, t.Name)
		def := r.latest(t.Name)
		if def == nil || describeTable(def) != describeTable(t) {
			r.t.Fatalf("table %s is defined as\n%s\nbut the catalog has\n%s", t.Name, describeTable(def), describeTable(t))
		}
		var got, want []string
		for _, row := range r.rows[t.Name] {
			got = append(got, rowText(def, row.values))
		}
		must(r.t, reader.Scan(r.t.Context(), t, func(row tabledef.Row) error {
			values := map[int]string{}
			for i, value := range row {
				values[def.Columns[i].ID] = string(value)
			}
			want = append(want, rowText(def, values))
			return nil
		}))
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) {
			r.t.Fatalf("table %s has %d rows, and its copy %d:\n%.2000s\n%.2000s", t.Name, len(want), len(got), fmt.Sprint(want), fmt.Sprint(got))
		}
	}
	for name := range r.definitions {
		if !r.latest(name).Dropped && !slices.Contains(names, name) {
			r.t.Fatalf("table %s is not marked as dropped", name)
		}
	}
}

// describeTable formats the parts of a definition that do not depend on its history.
func describeTable(t *tabledef.Table) string {
	if t == nil || t.Dropped {
		return "nothing"
	}
	text := fmt.Sprintln(t.Source, t.Engine, t.Schema, t.DefaultSchema, t.Topic, t.KeyPrefix, t.Key)
	for _, c := range t.Columns {
		text += fmt.Sprintf("%s %+v %t\n", c.Name, c.Type, c.NotNull)
	}
	return text
}

// history lists the versions of a table as their column names and IDs, such as "id1 name2".
func (r *replica) history(table string) (versions []string) {
	for _, t := range r.definitions[table] {
		var columns []string
		for _, c := range t.Columns {
			columns = append(columns, fmt.Sprint(c.Name, c.ID))
		}
		if t.Dropped {
			columns = []string{"dropped"}
		}
		versions = append(versions, strings.Join(columns, " "))
	}
	return versions
}

// awaitWarning commits batches until the status has a warning that contains the given text.
func (r *replica) awaitWarning(text string) {
	r.t.Helper()
	for end := time.Now().Add(testTimeout); !strings.Contains(strings.Join(r.feed.Status().Warnings, "\n"), text); {
		if time.Now().After(end) {
			r.t.Fatalf("no warning contains %q: %q", text, r.feed.Status().Warnings)
		}
		ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Millisecond)
		must(r.t, r.follow(ctx))
		cancel()
	}
}

// script runs statements that are separated by semicolons.
func (d *database) script(statements string) {
	d.t.Helper()
	for one := range strings.SplitSeq(statements, ";") {
		d.run(one)
	}
}
