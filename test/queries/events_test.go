package queries

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const placedSchema = `
kind: schema
name: placed
topic: a
type: Placed
aliases: [Created]
versions:
  0: {json: {type: object}}
  1: {json: {type: object}, migrate: {set: {m: 'data.n + 1'}}}
`

// generator produces random events, and random statements about them.
type generator struct {
	*rand.Rand
	times []time.Time
}

func (g *generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g *generator) topic() string { return g.pick("a", "b", "c") }
func (g *generator) key() string   { return g.pick("k", "K", "k ", "5", "05", "é", "k2") }
func (g *generator) kind() string  { return g.pick("Placed", "Created", "Paid", "paid") }
func (g *generator) tag() string   { return g.pick("x", "X", "y", "5") }

func (g *generator) fill(f *fixture, commits int) {
	for range commits {
		a := client.Append{Topic: g.topic(), Key: g.key()}
		for range 1 + g.IntN(12) {
			e := client.Event{Type: g.kind(), Data: fmt.Appendf(nil, `{"n":%d}`, g.IntN(5))}
			if g.IntN(3) == 0 {
				e.Tags, e.Metadata, e.Time = []string{g.tag(), "z"}, map[string]string{"actor": g.key()}, time.Unix(g.Int64N(1e9), 0)
			}
			if a.Topic != "a" && g.IntN(9) == 0 {
				e.Data, e.ContentType = []byte("text"), "text/plain"
			}
			a.Events = append(a.Events, e)
		}
		must(f.Append(f.t.Context(), a))(f.t)
	}
}

// value returns an operand for a column, sometimes of another type.
func (g *generator) value(column string) string {
	if g.IntN(8) == 0 {
		return g.pick("null", "5", "5.0", "7.5", "'5'", "''", "-1", "0", "x'6b'", "'@cursors'", "9223372036854775807", "'0001-01-01'", "'9999-01-01'", "cast(5 as integer)")
	}
	switch column {
	case "topic":
		return "'" + g.pick(g.topic(), g.topic(), "A", "absent") + "'"
	case "key":
		return "'" + g.key() + "'"
	case "type":
		return "'" + g.kind() + "'"
	case "recorded":
		at := g.times[g.IntN(len(g.times))].Add(time.Duration(g.IntN(3) - 1))
		return "'" + g.pick(sqlite.Timestamp(at), at.In(time.FixedZone("", -7200)).Format(time.RFC3339Nano)) + "'"
	case "offset":
		return fmt.Sprint(g.IntN(1 + g.IntN(900)))
	}
	return fmt.Sprint(g.IntN(40))
}

func (g *generator) condition(depth int) string {
	switch n := g.IntN(10); {
	case depth > 0 && n < 5:
		return g.condition(depth-1) + " and " + g.condition(depth-1)
	case depth > 0 && n < 7:
		return "(" + g.condition(depth-1) + " or " + g.condition(depth-1) + ")"
	case depth > 0 && n < 8:
		return "not (" + g.condition(depth-1) + ")"
	}
	column := g.pick("topic", "topic", "key", "key", "type", "offset", "recorded", "revision")
	operand := "e." + column + g.pick("", "", "", "", "", " collate nocase", " collate rtrim", " collate binary")
	switch g.IntN(12) {
	case 0:
		return "has_tag(e.tags, " + g.pick("'"+g.tag()+"'", "'z'", "5", "null") + ")"
	case 1, 2:
		return operand + g.pick(" in (", " in (", " not in (") + g.value(column) + ", " + g.value(column) + ", " + g.value(column) + ")"
	case 3:
		return operand + " between " + g.value(column) + " and " + g.value(column)
	case 4:
		return g.pick("e.time is null", "e.data ->> 'm' = 2", "e.metadata ->> 'actor' = 'k'", "e.key like 'k%'")
	case 5:
		return g.value(column) + g.pick(" = ", " < ", " >= ") + operand
	}
	operator := g.pick("=", "=", "=", "=", "is", "!=", "<", "<=", ">", ">=")
	if column == "offset" || column == "recorded" {
		operator = g.pick("=", "<", "<=", ">", ">=")
	}
	return operand + " " + operator + " " + g.value(column)
}

// statement returns a query whose result has a defined order.
func (g *generator) statement() string {
	where := " where " + g.condition(g.IntN(4))
	limit := g.pick("", fmt.Sprint(" limit ", g.IntN(90)), fmt.Sprint(" limit ", g.IntN(9), " offset ", g.IntN(90)))
	switch g.IntN(8) {
	case 6, 7:
		return g.count()
	case 0:
		return "select * from events e" + where + " order by topic, key, revision" + limit
	case 1:
		return "select count(*) from (select 1 from events e" + where + limit + ")"
	case 2:
		return "select type, count(*), sum(offset) from events e" + where + " group by 1 order by 1"
	case 3:
		return "select count(*), sum(e.offset) from (select * from events where revision = 1) o join events e on " +
			g.pick("e.topic = o.topic and e.key = o.key", "e.key = o.key collate nocase", "e.offset = o.offset + 1", "e.recorded = o.recorded") + where
	}
	column := g.pick("offset", "recorded")
	return "select " + column + " from events e" + where + " order by 1" + g.pick("", " desc") + limit
}

// count returns a statement that can often be answered from the counts of each hour.
func (g *generator) count() string {
	group := g.pick("type", "topic", "1 + 1", "date(recorded)", "strftime('%d %H', recorded)", "strftime('%H', \"recorded\")", "substr(recorded, 1, 13)",
		"strftime('%M', recorded)", "substr(recorded, 1, 15)", "date(recorded, '+30 minutes')", "recorded < "+g.value("recorded"), "key")
	bound := func() string { return "recorded " + g.pick(">", ">", "<=", "!=") + " " + g.value("recorded") }
	where := g.pick("1", "type in ('Placed', 'Paid')", "topic = 'absent'", bound(), bound()+" and "+bound(), bound()+" or topic = 'a'",
		"topic = 'b' and recorded between "+g.value("recorded")+" and now()", "not (1 and "+bound()+")")
	count := g.pick("count(*)", "count(*)", "COUNT ( * ) + 1", "count(type)", "count(*), sum(1)", "count(*) over ()")
	return g.pick("select "+group+", type, "+count+" from events where "+where+" group by 1, 2 having count(*) > 1 order by 1, 2",
		"select count(*) from events where "+where)
}

// copyEvents returns a database with an ordinary table events, which it fills by reading every topic.
func (g *generator) copyEvents(f *fixture) *sqlite.Conn {
	t := f.t
	db := must(sqlite.Open(sqlite.Memory))(t)
	t.Cleanup(func() { _ = db.Close() })
	timestamp := sqlite.Declaration("timestamp")
	must(0, db.Exec("create table events(topic text, key text, revision integer, offset integer, type text, id text, recorded "+timestamp+
		", time "+timestamp+", source text, content_type text, schema_version integer, tags text, metadata text, data text)"))(t)
	for _, topic := range []string{"a", "b", "c"} {
		for e, err := range f.Read(t.Context(), client.TopicScope(topic), client.ReadOptions{Latest: true}).All() {
			must(0, err)(t)
			var at, data any
			if !e.Time.IsZero() {
				at = e.Time
			}
			if json.Valid(e.Data) {
				data = string(e.Data)
			}
			asJSON := func(v any, empty string) string {
				return cmp.Or(strings.TrimPrefix(string(must(json.Marshal(v))(t)), "null"), empty)
			}
			must(0, db.Exec("insert into events values (?,?,?,?,?,?,?,?,?,?,?,?,?,?)", e.Topic, e.Key, e.Revision, e.Offset, e.Type, e.ID,
				e.RecordedTime, at, e.Source, e.ContentType, int(e.SchemaVersion), asJSON(e.Tags, "[]"), asJSON(e.Metadata, "{}"), data))(t)
			g.times = append(g.times, e.RecordedTime)
		}
	}
	return db
}

func (g *generator) compare(f *fixture, statements int) {
	db := g.copyEvents(f)
	for range statements {
		sql := g.statement()
		var want [][]any
		must(0, db.Query(sql, func(s *sqlite.Stmt) error {
			var row []any
			for i, c := range s.Columns() {
				v := s.Column(i).Any()
				if text, ok := v.(string); ok && c.Type == "timestamp" {
					v, _ = sqlite.ParseTimestamp(text)
				}
				row = append(row, v)
			}
			want = append(want, row)
			return nil
		}))(f.t)
		if got, want := format(f.query(sql).Rows), format(want); got != want {
			f.t.Fatalf("%s\n got %.600s\nwant %.600s\n%s", sql, got, want, format(f.query("explain query plan "+sql).Rows))
		}
	}
}

// Random statements return the same rows from events as from an ordinary table, on two shards, and again after deletions.
func TestPushdownMatchesAnOrdinaryTable(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		now := clock.NewManual(time.Now().Truncate(24 * time.Hour).Add(-26 * time.Hour))
		f := start(t, node.WithClock(now))
		trimLog(f, now)
		g := &generator{Rand: rand.New(rand.NewPCG(52, 3))}
		must(f.AddShard(t.Context(), 1))(t)
		must(f.CreateTopic(t.Context(), "b", client.Partitioned(2)))(t)
		for range 30 {
			g.fill(f, 4)
			now.Advance(11 * time.Minute)
		}
		f.apply(placedSchema)
		statements := 400
		if testing.Short() {
			statements = 100
		}
		g.compare(f, statements)
		if testing.Short() {
			return
		}
		must(f.Erase(t.Context(), "b", []string{"k", "5"}, client.EraseOptions{Now: true}))(t)
		testkit.Eventually(t, "the events are erased", func() bool {
			return format(f.query("select count(*) from events where topic = 'b' and key in ('k', '5') and data is not null and type not like 'gesta.%'").Rows) == "0"
		})
		g.compare(f, statements)
	})
}

// trimLog makes retention delete the first segments, so that low offsets are before the start of the log.
func trimLog(f *fixture, now *clock.Manual) {
	for range 74 {
		must(f.Append(f.t.Context(), client.Append{Topic: "c", Key: "old", Events: []client.Event{{Type: "Paid", Data: make([]byte, 60_000)}}}))(f.t)
	}
	now.Advance(2 * time.Minute)
	keep := client.Declarations{Text: []byte("{kind: topic, name: c, keep: {events: 2}}")}
	_, _, err := f.Apply(f.t.Context(), []client.Declarations{keep}, client.Immediately())
	must(0, err)(f.t)
	testkit.Eventually(f.t, "events have expired", func() bool { return format(f.query("select min(offset) > 40 from events").Rows) == "1" })
	f.apply("{kind: topic, name: c}")
}

func TestQueryPlanShowsThePushdown(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		for sql, want := range map[string]string{
			"select * from events where topic = 'a' and key in ('k', 'l') and revision > 3":       "topic=?, key=?, revision>?",
			"select * from events where type = 'T' and has_tag(tags, 'x') and has_tag(tags, 'y')": "type=?, has_tag(tags,?), has_tag(tags,?)",
			"select * from events where recorded between '2026-01-01' and now()":                  "recorded>=?, recorded<=?",
			"select * from events order by offset desc limit 10":                                  "limit ?, order by offset desc",
			"select * from events where key = 'k' collate nocase":                                 "all",
			"select * from events e join loans l on e.topic = 'loan' and e.key = l.key":           "topic=?, key=?",
		} {
			if got := format(f.query("explain query plan " + sql).Rows); !strings.HasSuffix(got, "VIRTUAL TABLE INDEX 0:"+want) {
				t.Errorf("%s: the plan is %s", sql, got)
			}
		}
	})
}

func TestEventsConvertsProtobufAndWarnsOfFailedMigrations(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		must(f.Append(t.Context(), client.Append{Topic: "a", Events: []client.Event{{Type: "Placed", Data: []byte(`{"n":"text"}`)}}}))(t)
		f.apply(placedSchema + `---
{kind: schema, name: paid, topic: b, type: Paid, versions: {0: {message: Paid, proto: 'syntax = "proto3"; message Paid { int64 cents = 1; }'}}}`)
		must(f.Append(t.Context(), client.Append{Topic: "b", Events: []client.Event{{Type: "Paid", ContentType: "application/protobuf", Data: []byte{8, 7}}}}))(t)
		f.want("7", "select data ->> 'cents' from events where topic = 'b'")
		if result := f.query("select data from events where topic = 'a'"); format(result.Rows) != `{"n":"text"}` || len(result.Warnings) != 1 {
			t.Errorf("got %+v", result)
		}
	})
}
