package resource

import (
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const twoResources = `kind: subscription
name: order-table
topic: orders
from: start
to:
  postgres:
    url: {secret: orders-db}
    table: orders
    upsert: {id: key}
    columns: {total: {value: data.total, type: numeric}, paid_at: recorded}
---
kind: topic
name: orders
writers: handler
`

func read(t *testing.T, text string) []*Declaration {
	t.Helper()
	found, err := Read(File{Name: "a.yaml", Text: []byte(text)})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func specs(all []*Declaration) string {
	var lines []string
	for _, d := range all {
		lines = append(lines, d.Kind+" "+d.Name+" "+string(d.Spec))
	}
	return strings.Join(lines, "\n")
}

func TestRead(t *testing.T) {
	found := read(t, twoResources)
	want := `subscription order-table {"topic":"orders","from":"start","to":{"postgres":{"url":{"secret":"orders-db"},"table":"orders","upsert":{"id":"key"},` +
		`"columns":{"paid_at":"recorded","total":{"value":"data.total","type":"numeric"}}}}}` + "\ntopic orders " + `{"writers":"handler"}`
	if got := specs(found); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	s := found[0].Body.(*Subscription)
	if s.Order != "stream" || s.Concurrency != defaultConcurrency || s.Retry.Attempts != 5 || s.Retry.AtLeast != Duration(time.Minute) || s.OnError != OnErrorPark ||
		s.To.Postgres.OnLoss != "stop" || s.Hold != Duration(7*24*time.Hour) {
		t.Errorf("defaults: %+v", s)
	}
	if s := read(t, "kind: subscription\nname: a\ntopic: b")[0].Body.(*Subscription); s.Concurrency != consumersConcurrency {
		t.Errorf("consumers have %d events together", s.Concurrency)
	}
	if got := found[0].Secrets(); !cmp.Equal(got, []string{"orders-db"}) {
		t.Errorf("secrets: %v", got)
	}
}

// The result must not depend on the file's encoding, line endings or indentation.
func TestReadIgnoresEncodingAndWhitespace(t *testing.T) {
	want := specs(read(t, twoResources))
	utf16LE := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(twoResources)) {
		utf16LE = binary.LittleEndian.AppendUint16(utf16LE, u)
	}
	for name, text := range map[string]string{
		"a mark":             "\ufeff" + twoResources,
		"CRLF":               strings.ReplaceAll(twoResources, "\n", "\r\n"),
		"UTF-16":             string(utf16LE),
		"tabs":               strings.ReplaceAll(twoResources, "  ", "\t"),
		"no last line end":   strings.TrimSpace(twoResources),
		"spaces at line end": strings.ReplaceAll(twoResources, "\n", "  \n"),
		"empty documents":    "---\n# nothing\n---\n" + twoResources + "---\n",
		"defaults written out": strings.Replace(twoResources, "from: start", "from: start\norder: stream\nlanes: 1\nhold: 168h\nretry: {attempts: 5}\n"+
			"with_state: false", 1),
	} {
		found, err := Read(File{Text: []byte(text)})
		if got := specs(found); err != nil || got != want {
			t.Errorf("%s: %v\n%s", name, err, got)
		}
	}
}

func TestReadJSON(t *testing.T) {
	found := read(t, "{\n\t\"kind\": \"subscription\", \"name\": \"a\", \"topic\": \"b\",\n\t\"where\": \"key == \\\"\\ud83d\\ude00 \\\\ud83d\\\"\"\n}")
	if s := found[0].Body.(*Subscription); s.Where != `key == "😀 \ud83d"` {
		t.Errorf("%q", s.Where)
	}
}

func TestReadAnchorsAndAliases(t *testing.T) {
	found := read(t, `
kind: subscription
name: a
topic: b
to:
  http: &hook
    url: https://a.example
    timeout: 5s
---
kind: subscription
name: c
topic: b
retry: &often {attempts: 9, at_least: 2m}
to:
  postgres:
    url: {secret: d}
    statements:
      A: &s {sql: "insert into t values ($1)", args: [&k key]}
      B: {<<: *s, sql: "delete from t where id = $1"}
`)
	statements := found[1].Body.(*Subscription).To.Postgres.Statements
	if b := statements["B"][0]; b.SQL != "delete from t where id = $1" || len(b.Args) != 1 || b.Args[0] != "key" {
		t.Errorf("%+v", statements)
	}
}

// All mistakes must be reported together, each with its line and a remedy.
func TestReadErrors(t *testing.T) {
	begin := "kind: subscription\nname: a\ntopic: b\n"
	for _, c := range []struct{ text, want string }{
		{"name: a", "f.yaml:1: kind is missing"},
		{"kind: subscripton\nname: a", "did you mean subscription?"},
		{"kind: topic", "f.yaml:1: name is missing"},
		{"- kind: topic", "a resource must be a mapping"},
		{"kind: topic\nname: Orders", "f.yaml:2: name"},
		{"kind: topic\nname: '@cursors'", "f.yaml:2: name"},
		{"kind: topic\nname: a\npartitions: 2\nshards: [1, 2]", "partitions conflicts with another placement field"},
		{"kind: topic\nname: a\npartitions: many", "f.yaml:3: partitions is \"many\"; it must be an integer"},
		{"kind: topic\nname: a\npartitions: 0", "f.yaml:3: partitions is 0; it must be 1 to 64"},
		{"kind: topic\nname: a\nname: b", "f.yaml:3: name is duplicated (first defined on line 2)"},
		{"kind: topic\nname: a\n---\nkind: topic\nname: a", "f.yaml:5: name is already used by another topic"},
		{"kind: subscription\nname: a", "topic is missing"},
		{begin + "concurency: 4\nhold: 4x", "f.yaml:4: concurency is not a known field; did you mean concurrency?\nf.yaml:5: hold is \"4x\""},
		{begin + "keyPrefix: a", "did you mean key_prefix?"},
		{begin + "where: !has(data.x)", "f.yaml:4: where starts with !"},
		{begin + "where: !!data.x", "starts with !"},
		{begin + "where: !(data.x in [1, 2])", "starts with !"},
		{begin + "where:", "f.yaml:4: where is empty"},
		{begin + "where: # key == \"a\"", "where is empty"},
		{begin + "where: ''", "where is empty"},
		{begin + "where: {a: b}", "quote a value"},
		{begin + "where: *all", "quote a value"},
		{begin + "types: OrderPaid", "types is \"OrderPaid\"; it must be a list"},
		{begin + "topics: [c]", "topics cannot be combined with topic"},
		{begin + "from: 17", "from cannot be a revision"},
		{begin + "from: yesterday", "f.yaml:4: from"},
		{begin + "order: streem", "did you mean stream?"},
		{begin + "order: strict\non_error: park", "on_error cannot be park with order: strict"},
		{begin + "on_error: wait", "only with order: strict"},
		{begin + "with_state: yes please", "must be true or false"},
		{begin + "to: {postgre: {}}", "did you mean postgres?"},
		{begin + "to: {postgres: {url: {secret: a}, table: t}, http: {url: 'http://a'}}", "has more than one sink"},
		{begin + "to: {postgres: {table: t}}", "to.postgres.url is missing; specify a string, or a mapping with secret"},
		{begin + "to: {postgres: {url: {secrt: a}, table: t}}", "did you mean secret?"},
		{begin + "to: {postgres: {url: {secret: A_B}, table: t}}", "secret names may contain only a-z, 0-9 and dashes"},
		{begin + "to: {postgres: {url: {secret: a}}}", "to.postgres.table is missing"},
		{begin + "to: {postgres: {url: {secret: a}, table: t, columns: {a: key}}}", "to.postgres.upsert is missing"},
		{begin + "to: {sqlite: {file: a, table: t, split: data}}", "to.sqlite.upsert is missing"},
		{begin + "to: {sqlite: {file: a, table: t, split: data, upsert: {a: key}, version: time}}", "cannot be combined with split"},
		{begin + "to: {postgres: {url: {secret: a}, table: t, upsert: {a: key}, columns: {a: key}}}", "is already listed in upsert"},
		{begin + "to: {postgres: {url: {secret: a}, table: t, statements: {A: {sql: a}}}}", "cannot be combined with table"},
		{begin + "to: {postgres: {url: {secret: a}, table: t, on_loss: refill}}", "on_loss can be refill only with upsert"},
		{begin + "to: {mysql: {url: 'postgres://h/d', table: t}}", "to.mysql.url is not a valid URL; it must start with mysql://"},
		{begin + "to: {mysql: {url: 'mariadb://h/d'}}", "to.mysql.table is missing"},
		{begin + "to: {sqlite: {file: ../a.db, table: t}}", "without a directory"},
		{begin + "to: {sqlite: {file: a.db-WAL, table: t}}", "reserves the suffix"},
		{begin + "to: {http: {url: 'ftp://a'}}", "to.http.url is not a valid URL"},
		{begin + "to: {http: {url: 'http://a', per_commit: true}}", "to.http.per_commit requires strict order"},
		{begin + "order: strict\nto: {http: {url: 'http://a', per_commit: true, batch: 5}}", "to.http.batch cannot be combined with per_commit"},
		{begin + "to: {http: {url: 'http://a', committed: {type_id: a}}}", "to.http.committed requires per_commit"},
		{begin + "concurrency: 300\nto: {http: {url: 'http://a'}}", "f.yaml:4: concurrency is 300; the maximum for a sink is 256"},
		{begin + "to: {entity: {kind: b, key: key, command: C}}", "types is missing; the subscription sends commands to an entity kind that it also reads"},
		{"kind: topic\n\tname: a\n  was: b", "f.yaml:2: invalid YAML"},
		{begin + "where: data.x == \"a: b\" : c", "quote values that contain"},
		{"kind: topic\nname: a\x00b", "f.yaml:2: contains a NUL byte"},
		{"kind: topic\nname: \xff", "save or send it as UTF-8"},
		{"a: &a [*a]", "kind is missing"},
		{"kind: topic\nname: a\nshards: &a [*a]", "shards"},
		{begin + "types: [" + strings.Repeat("a, ", MaxBytes/4) + "a]", "it can have at most 65536"},
	} {
		found, err := Read(File{"f.yaml", []byte(c.text)})
		if err == nil || errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.200s\n gives %v\n want %s", c.text, err, c.want)
		}
		for _, d := range found {
			if !json.Valid(d.Spec) {
				t.Errorf("%s", d.Spec)
			}
		}
	}
}

// Common typing and copy-and-paste mistakes must get a correction on the right line.
func TestCommonMistakes(t *testing.T) {
	begin := "kind: subscription\nname: a\ntopic: b\n"
	for _, c := range []struct{ text, want string }{
		{begin + "to:\n  http:\n\t\turl: http://x", "f.yaml:6: invalid YAML (found character that cannot start any token): indent with spaces, not tabs"},
		{begin + "to:\n\u00a0\u00a0http: {}", "f.yaml:5: a line or value starts with a non-ASCII space"},
		{"kind:\u00a0topic\nname: a", "f.yaml:1: a line or value starts with a non-ASCII space"},
		{"kind:topic\nname:a", "f.yaml:1: a resource must be a mapping with kind and name, each followed by a colon and a space"},
		{"kind: topic\nname:orders", "f.yaml:2: invalid YAML (could not find expected ':'): add a space after the colon of name"},
		{"kind: topic\n name: orders", "f.yaml:2: invalid YAML (mapping values are not allowed in this context): align it with line 1"},
		{begin + "to:\n  http:\n  url: http://x", "f.yaml:6: to.url is not a known field; indent it under http"},
		{begin + "types: A, B", "f.yaml:4: types is \"A, B\"; it must be a list: [A, B]"},
		{begin + "types:\n  -A", "it must be a list: [A]"},
		{begin + "types:\n  - A\n   - B", "f.yaml:5: types[0] is \"A - B\"; align list items in the same column"},
		{"Kind: topic\nname: a", "f.yaml:1: Kind must be lowercase: kind"},
		{"kind: topic\nname: a\nkind: topic\nname: b", "f.yaml:3: kind is duplicated (first defined on line 1); separate resources with a ---"},
		{"kind: topic\nname: a\n--\nkind: topic\nname: b", "f.yaml:3: invalid YAML (could not find expected ':'): -- is not a document separator"},
		{`{"kind":"topic","name":"a"}` + "\n" + `{"kind":"topic","name":"b"}`, "separate resources with a --- line"},
		{"```yaml\nkind: topic\nname: a\n```", "f.yaml:1: invalid YAML (found character that cannot start any token): remove the Markdown code fence ```"},
		{"kind: topic\nname: a\n{{- if x }}\nwas: b", "f.yaml:3: invalid YAML (could not find expected ':'): {{ starts an unexpanded template"},
		{begin + `where: data.x == "a #1"`, "f.yaml:4: where is cut off by a #"},
		{begin + `to: {sqlite: {file: "C:\data.db", table: t}}`, "use single quotes for"},
		{begin + "to: {postgres: {url: {secret:a}, table: t}}", "add a space after the colon of secret"},
		{begin + "to: {postgres: {url: $DB, table: t}}", "f.yaml:4: to.postgres.url contains a variable"},
		{begin + "lanes: 010", "f.yaml:4: lanes is \"010\", which YAML may parse as octal"},
		{"kind: topic\nname: null", "f.yaml:2: name is null, which YAML treats as null; quote it"},
	} {
		if _, err := Read(File{"f.yaml", []byte(c.text)}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s\n gives %v\n want %s", c.text, err, c.want)
		}
	}
}

// In string fields, words that YAML would parse as another type must remain strings.
func TestStringFieldsAreNotCoerced(t *testing.T) {
	found := read(t, "kind: subscription\nname: no\ntopic: 2024-01-31\ntypes: [NO, on, 1.10, 007, 1e3, 12:30]\nwhere: true # all\nwith_state: True\n---\n\ufeffkind: topic\nname: 1.0")
	want := `subscription no {"topic":"2024-01-31","types":["NO","on","1.10","007","1e3","12:30"],"where":"true","with_state":true}` + "\ntopic 1.0 {}"
	if got := specs(found); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// An error must not quote a password.
func TestErrorsOmitPasswords(t *testing.T) {
	_, err := Read(File{"f.yaml", []byte("kind: subscription\nname: a\ntopic: b\nto: {postgres: {url: 'postgres://u:pass%zz@h', table: t}}")})
	if err == nil || strings.Contains(err.Error(), "pass%") {
		t.Error(err)
	}
}

func TestDurations(t *testing.T) {
	for text, want := range map[string]string{"30s": "30s", "60s": "1m", "90s": "1m30s", "24h": "1d", "7d": "7d", "1d12h": "1d12h", "0s": "0s", "1h0m0s": "1h", "10m": "10m"} {
		d, err := ParseDuration(text)
		if err != nil || d.String() != want {
			t.Errorf("%s is %s, %v", text, d, err)
		}
	}
	for _, text := range []string{"", "7", "-1s", "d", "1.5d", "99999999d", "7 days"} {
		if d, err := ParseDuration(text); err == nil {
			t.Errorf("%s is %s", text, d)
		}
	}
}

func TestReads(t *testing.T) {
	s := Subscription{Topics: []string{"orders", "invoices-*", "*.x.*"}}
	for topic, want := range map[string]bool{"orders": true, "orders2": false, "invoices-": true, "invoices-a": true, "a.x.b": true, "a.x": false} {
		if s.Reads(topic) != want {
			t.Errorf("%s: %v", topic, !want)
		}
	}
}
