package resource

import (
	"slices"
	"strings"
	"testing"
)

func sourceWith(t *testing.T, topic, system, settings string) *Source {
	t.Helper()
	return read(t, `{kind: source, name: s, topic: "`+topic+`", `+system+`: {url: "`+system+`://db/shop", `+settings+`}}`)[0].Body.(*Source)
}

func TestTableSelector(t *testing.T) {
	for _, c := range []struct {
		system, settings  string
		foldCase          bool
		selected, skipped string
	}{
		{"postgres", `tables: ["*"]`, false, "public.a public.Orders public._a public.a_new",
			"other.a public.gesta_tables public._a_gho public._a_ghc public._a_20260101_del public.__a_new public._a_old"},
		{"postgres", `tables: ["*.*"], exclude_tables: ["audit.*", "tmp_*"]`, false, "public.a x.tmp_a mysql.a",
			"audit.a public.tmp_a pg_catalog.pg_class information_schema.sql_parts"},
		{"postgres", `tables: ["a*b", gesta_x, tmp_a], exclude_tables: ["*_*"]`, false, "public.ab public.a.b public.gesta_x public.tmp_a", "public.a_b public.Ab public.abc"},
		{"mysql", `tables: ["*"]`, false, "shop.a", "other.a Shop.a"},
		{"mysql", `tables: ["*.O*", Users], exclude_tables: [OLD]`, true, "shop.orders x.Old SHOP.users", "shop.old sys.o shop.a"},
	} {
		selector := sourceWith(t, "t", c.system, c.settings).Selector("shop", c.foldCase)
		for _, name := range strings.Fields(c.selected + " " + c.skipped) {
			if got := selector.Selects(SplitTable(name)); got != slices.Contains(strings.Fields(c.selected), name) {
				t.Errorf("%s: Selects(%s) = %v", c.settings, name, got)
			}
		}
	}
}

func TestTopicsOfPatternTables(t *testing.T) {
	s := sourceWith(t, "shop.{table}", "postgres", `tables: ["order items", "sales.*", "за*", "*ы"]`)
	if got := s.Topics(); !slices.Equal(got, []string{"shop.order-items"}) {
		t.Errorf("Topics() = %v, want only the unchanged topic of the listed table", got)
	}
	seen := map[string]bool{}
	for _, name := range []string{"sales.a b", "sales.a-b", "sales.a$b", "public.заказы", "public.товары", "public.order items"} {
		schema, table := SplitTable(name)
		topic := s.TopicOf(map[string]string{NameSchema: schema, NameTable: table})
		alone := sourceWith(t, "shop.{table}", "postgres", `tables: ["`+name+`*"]`)
		if seen[topic] || !s.MayWrite(topic) || table != "order items" && !alone.MayWrite(topic) {
			t.Errorf("topic %s of %s is shared, or does not match %v", topic, name, alone.TopicPatterns())
		}
		seen[topic] = true
	}
	if !seen["shop.a-b"] || s.MayWrite("other.a") {
		t.Errorf("topics: %v, patterns: %v", seen, s.TopicPatterns())
	}
}

// wantProblem checks that a resource has a problem in the given field, or none if field is empty.
func wantProblem(t *testing.T, text, field string) {
	t.Helper()
	_, err := Read(File{Text: []byte(text)})
	if (err == nil) != (field == "") || err != nil && !strings.Contains(err.Error(), " "+field+" ") {
		t.Errorf("%s\ngot %v, want a problem in %q", text, err, field)
	}
}

func TestTablePatternValidation(t *testing.T) {
	for _, c := range []struct{ topic, settings, field string }{
		{"{table}", `tables: ["a.*", "b.*"], exclude_tables: ["*.x"], exclude_columns: [a.users.password]`, ""},
		{"all", `tables: ["*"]`, ""},
		{"{schema}", `tables: ["*.orders"]`, ""},
		{"{schema}", `tables: ["a.*"]`, "postgres.tables[0]"},
		{"{table}", `tables: ["*", "*"]`, "postgres.tables[1]"},
		{"{table}", `tables: [a], exclude_tables: [b]`, "postgres.exclude_tables"},
		{"{table}", `tables: [a, "*"], exclude_tables: [public.a]`, "postgres.exclude_tables[0]"},
		{"{table}", `tables: ["sales.*"], exclude_tables: [secrets]`, "postgres.exclude_tables[0]"},
		{"{table}", `tables: ["*"], exclude_tables: [""]`, "postgres.exclude_tables[0]"},
		{"{table}", `tables: ["users"], exclude_columns: ["*.password"]`, "postgres.exclude_columns[0]"},
		{"{table}", `tables: ["a*"], exclude_columns: ["a*.password", "b*.password"]`, "postgres.exclude_columns[1]"},
		{"{table}", `tables: ["*"], exclude_columns: [sales.users.password]`, "postgres.exclude_columns[0]"},
	} {
		wantProblem(t, `{kind: source, name: s, topic: "`+c.topic+`", postgres: {url: {secret: a}, `+c.settings+`}}`, c.field)
	}
}

func TestMirrorValidation(t *testing.T) {
	mirror := func(outer, inner string) string {
		return `{kind: subscription, name: m, topic: "shop.*", ` + outer + `to: {sqlite: {` + inner + `file: a.db, mirror: true}}}`
	}
	if s := read(t, mirror("", ""))[0].Body.(*Subscription); s.OnError != OnErrorWait || s.StartingPoint() != FromStart {
		t.Errorf("on_error = %s, from = %s", s.OnError, s.StartingPoint())
	}
	for _, setting := range []string{"on_error: wait", "on_error: stop", "lanes: 1"} {
		wantProblem(t, mirror(setting+", ", "allow_drop: true, "), "")
	}
	for _, setting := range []string{
		"types: [A]", "tags: [a]", "key_prefix: a", "where: 'true'", "with_state: true", "lanes: 2", "order: strict",
		"on_error: park", "on_error: park_event", "on_error: skip",
	} {
		field, _, _ := strings.Cut(setting, ":")
		wantProblem(t, mirror(setting+", ", ""), field)
	}
	wantProblem(t, mirror("", "no_create: true, on_loss: refill, table: t, "), "to.sqlite.mirror")
}

func TestLoopsThroughPatternsAndMirrors(t *testing.T) {
	for _, c := range []struct {
		system, settings, topic, database, sink string
		loop                                    bool
	}{
		{"postgres", `tables: ["*"]`, "shop.*", "shop", "mirror: true", true},
		{"postgres", `tables: [a]`, "shop.a", "shop", "mirror: true", true},
		{"postgres", `tables: ["*"]`, "shop.*", "copy", "mirror: true", false},
		{"postgres", `tables: ["*"]`, "crm.*", "shop", "mirror: true", false},
		{"mysql", `tables: ["*"]`, "shop.*", "shop", "mirror: true", true},
		{"mysql", `tables: ["*"]`, "shop.*", "copy", "mirror: true", false},
		{"mysql", `tables: ["*.*"]`, "shop.*", "copy", "mirror: true", true},
		{"mysql", `tables: ["*.*"], exclude_tables: ["copy.*"]`, "shop.*", "copy", "mirror: true", false},
		{"postgres", `tables: ["*"]`, "shop.*", "shop", "table: log", true},
		{"postgres", `tables: ["*"]`, "shop.orders", "shop", "table: log", false},
		{"postgres", `tables: ["*"], exclude_tables: [log]`, "shop.*", "shop", "table: log", false},
	} {
		out := read(t, `{kind: subscription, name: m, topic: "`+c.topic+`", to: {`+c.system+`: {url: "`+c.system+`://db/`+c.database+`", `+c.sink+`}}}`)
		if _, loop := out[0].Body.(*Subscription).FeedbackLoop(sourceWith(t, "shop.{table}", c.system, c.settings)); loop != c.loop {
			t.Errorf("%+v: loop = %v", c, loop)
		}
	}
}
