package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// databaseCopy maintains copies of a source's tables from its definitions and events, as a mirror does. It fails the
// test if an event does not match its definition.
type databaseCopy struct {
	*fakeLog
	url     string
	log     *memStreams
	history map[string][]*tabledef.Table // all definitions, by topic
	rows    map[string][]copiedRow       // by topic
	reads   map[string]int               // the number of RowRead events, by topic
}

// copiedRow is a row with the key of its stream. Its values are JSON, by column ID.
type copiedRow struct {
	key    string
	values map[int]string
}

// newDatabaseCopy runs setup and copies the tables of the schema public. If setup creates the publication p, the source
// uses it.
func newDatabaseCopy(t *testing.T, setup string, configure ...func(*resource.Source)) *databaseCopy {
	url, _ := database(t)
	return newDatabaseCopyAt(t, url, setup, configure...)
}

// newDatabaseCopyAt is like newDatabaseCopy for an existing database.
func newDatabaseCopyAt(t *testing.T, url, setup string, configure ...func(*resource.Source)) *databaseCopy {
	c := &databaseCopy{
		fakeLog: newFakeLog(t, settings{url: url}), url: url, log: newMemStreams(),
		history: map[string][]*tabledef.Table{}, rows: map[string][]copiedRow{}, reads: map[string]int{},
	}
	c.exec(setup)
	s := sourceOf("{table}", "public.*")
	if strings.Contains(setup, "create publication p") {
		s.Postgres.Publication = "p"
	}
	for _, change := range configure {
		change(s)
	}
	var err error
	c.connector, err = New(source.Environment{ID: c.connector.name, Name: "shop", Limits: testLimits, Written: c.log,
		Definitions: func(context.Context) (all []*tabledef.Table, _ error) {
			for topic := range c.history {
				all = append(all, c.definition(topic))
			}
			return all, nil
		}}, s, url)
	must(t, err)
	c.connector.watchInterval, c.connector.tablesInterval, c.connector.resnapshotInterval = time.Hour, time.Hour, time.Hour
	c.sync()
	return c
}

// exec runs transactions that are separated by |. Their session ends afterwards, which reports its statistics.
func (c *databaseCopy) exec(statements string) {
	c.t.Helper()
	sql := sessionAt(c.t, c.url+"&application_name=app")
	defer sql.disconnect()
	for statement := range strings.SplitSeq(statements, "|") {
		run(c.t, sql, statement)
	}
}

func (c *databaseCopy) definition(topic string) *tabledef.Table {
	if all := c.history[topic]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// sync drains the source, and reopens its feed as often as that requires.
func (c *databaseCopy) sync() {
	c.t.Helper()
	for attempt := 0; ; attempt++ {
		if c.feed == nil {
			must(c.t, c.open())
		}
		err := c.drainInto(c.take)
		if err == nil {
			return
		}
		if c.close(); attempt == 5 || !errors.Is(err, source.ErrReopen) && !strings.Contains(err.Error(), "restarting the source") {
			c.t.Fatal(err)
		}
	}
}

// until applies batches until a condition is true. It reopens the feed only on a routine request.
func (c *databaseCopy) until(done func() bool) {
	c.t.Helper()
	for !done() {
		b, err := c.next()
		if errors.Is(err, source.ErrReopen) {
			c.close()
			must(c.t, c.open())
			continue
		}
		must(c.t, err)
		c.take(b)
	}
}

func (c *databaseCopy) take(b source.Batch) {
	for _, def := range b.Tables {
		if was := c.definition(def.Topic); def.Dropped || was != nil && !slices.Equal(keyOf(was), keyOf(def)) {
			delete(c.rows, def.Topic)
		}
		c.history[def.Topic] = append(c.history[def.Topic], def)
	}
	for _, e := range b.Events {
		c.apply(e)
	}
	c.log.take(b.Events)
	c.write(b)
	c.commits = nil
}

func (c *databaseCopy) apply(e source.Event) {
	def, rows := c.definition(e.Topic), c.rows[e.Topic]
	if def == nil || def.Dropped && e.Table != nil {
		c.t.Fatalf("%s has no definition", lineOf(e))
	}
	var data struct{ Before, After map[string]json.RawMessage }
	must(c.t, json.Unmarshal(e.Data, &data))
	if e.Type == tabledef.TableTruncated {
		delete(c.rows, e.Topic)
		return
	}
	at := -1
	switch {
	case len(def.Key) > 0:
		at = slices.IndexFunc(rows, func(r copiedRow) bool { return r.key == e.Key })
	case data.Before != nil && e.Table != nil:
		old := formatRow(def, c.valuesOf(def, data.Before))
		at = slices.IndexFunc(rows, func(r copiedRow) bool { return formatRow(def, r.values) == old })
	}
	if e.Type == tabledef.RowRead {
		c.reads[e.Topic]++
	}
	switch {
	case at >= 0 && e.Type == tabledef.RowDeleted:
		c.rows[e.Topic] = slices.Delete(rows, at, at+1)
	case at >= 0:
		maps.Copy(rows[at].values, c.valuesOf(def, data.After))
	case e.Type != tabledef.RowDeleted:
		c.rows[e.Topic] = append(rows, copiedRow{e.Key, c.valuesOf(def, data.After)})
	}
}

func (c *databaseCopy) valuesOf(def *tabledef.Table, row map[string]json.RawMessage) map[int]string {
	values := map[int]string{}
	for name, value := range row {
		if def.Index(name) < 0 {
			c.t.Fatalf("column %s is not in the definition %s", name, describeTable(def))
		}
		values[def.Columns[def.Index(name)].ID] = string(value)
	}
	return values
}

func formatRow(def *tabledef.Table, values map[int]string) (text string) {
	for _, column := range def.Columns {
		if value, has := values[column.ID]; has && value != "null" {
			text += column.Name + "=" + value + " "
		}
	}
	return text
}

// describeTable formats a definition as "1:id integer!, 2:m public.mood[sad fine] (id)". ! means NOT NULL.
func describeTable(def *tabledef.Table) string {
	if def.Dropped {
		return "dropped"
	}
	var columns []string
	for _, c := range def.Columns {
		text := fmt.Sprintf("%d:%s %s", c.ID, c.Name, c.Type.Native)
		if c.Type.Element != nil {
			c.Type.Labels = c.Type.Element.Labels
		}
		if c.Type.Labels != nil {
			text += fmt.Sprint(c.Type.Labels)
		}
		if c.NotNull {
			text += "!"
		}
		columns = append(columns, text)
	}
	return strings.Join(columns, ", ") + " (" + strings.Join(def.Key, ", ") + ")"
}

// expectHistory compares all definitions of a table with the given results of describeTable.
func (c *databaseCopy) expectHistory(topic string, want ...string) {
	c.t.Helper()
	var got []string
	for _, def := range c.history[topic] {
		got = append(got, describeTable(def))
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the definitions of %s are\n%s\nwant\n%s", topic, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func (c *databaseCopy) reader() tabledef.SourceReader {
	reader, err := c.connector.ReadTables(c.t.Context())
	must(c.t, err)
	c.t.Cleanup(reader.Close)
	return reader
}

// expectEqual drains the source and compares the copy with the database. If any are given, exactly these tables must
// exist.
func (c *databaseCopy) expectEqual(tables ...string) {
	c.t.Helper()
	c.sync()
	reader := c.reader()
	defer reader.Close()
	current, err := reader.Tables(c.t.Context())
	must(c.t, err)
	var names, defined []string
	for _, table := range current {
		names = append(names, table.Topic)
		c.expectTable(reader, table)
	}
	for topic := range c.history {
		if !c.definition(topic).Dropped {
			defined = append(defined, topic)
		}
	}
	slices.Sort(names)
	if slices.Sort(defined); !slices.Equal(names, defined) || tables != nil && !slices.Equal(names, tables) {
		c.t.Fatalf("the source has the tables %v and the copy %v, want %v", names, defined, tables)
	}
}

func (c *databaseCopy) expectTable(reader tabledef.SourceReader, table *tabledef.Table) {
	c.t.Helper()
	def := c.definition(table.Topic)
	if def == nil || len(def.Columns) != len(table.Columns) {
		c.t.Fatalf("the definition of %s is %+v, want %s", table.Name, def, describeTable(table))
	}
	table.Columns = slices.Clone(table.Columns)
	for i := range table.Columns {
		table.Columns[i].ID = def.Columns[i].ID
	}
	if describeTable(def) != describeTable(table) {
		c.t.Fatalf("the definition of %s is %s, want %s", table.Name, describeTable(def), describeTable(table))
	}
	var got, want []string
	must(c.t, reader.Scan(c.t.Context(), table, func(row tabledef.Row) error {
		values := map[int]string{}
		for i, value := range row {
			if value != nil {
				values[def.Columns[i].ID] = string(value)
			}
		}
		want = append(want, formatRow(def, values))
		return nil
	}))
	for _, row := range c.rows[table.Topic] {
		got = append(got, formatRow(def, row.values))
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		c.t.Fatalf("the copy of %s has %d rows, want %d:\n%.1000s\nwant\n%.1000s", table.Name, len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
}

// hasWarning reports whether the feed has a warning that contains a text.
func (j *fakeLog) hasWarning(text string) bool {
	return strings.Contains(strings.Join(j.feed.Status().Warnings, "\n"), text)
}
