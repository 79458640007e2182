package holders

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// TestResidualData checks, for each type of sink, whether an erasure receipt reports data that needs manual removal.
func TestResidualData(t *testing.T) {
	for to, want := range map[string]string{
		``: "",
		`to: {postgres: {url: "postgres://x/y", table: t}}`:                                                         "",
		`to: {postgres: {url: "postgres://x/y", table: t, upsert: {id: key, line: data.line}}}`:                     "",
		`to: {mysql: {url: "mysql://x/y", table: t, upsert: {id: data.id}}}`:                                        "gesta subscriptions rebuild it",
		`to: {sqlite: {file: x, table: t, upsert: {all: topic}}}`:                                                   "gesta subscriptions rebuild it",
		`to: {postgres: {url: "postgres://x/y", statements: {A: {sql: select 1}}}}`:                                 "no statement",
		`to: {postgres: {url: "postgres://x/y", statements: {A: {sql: select 1}, gesta.deleted: {sql: select 1}}}}`: "",
		`to: {mysql: {url: "mysql://x/y", table: t, upsert: {id: metadata.entity_key}}}`:                            "rebuild the syncable",
		`to: {kafka: {brokers: ["x:1"], topic: "t-{type}"}}`:                                                        "compaction or retention",
		`to: {kafka: {brokers: ["x:1"], topic: "t-{data.region}"}}`:                                                 "event data",
		`to: {kafka: {brokers: ["x:1"], topic: t, key: data.id}}`:                                                   "event data",
		`to: {redis: {url: "redis://x", prefix: "a:", columns: data}}`:                                              "",
		`to: {redis: {url: "redis://x", prefix: "a:", columns: data, key: key + data.id}}`:                          "its Redis keys",
		`to: {http: {url: "http://x"}}`:                                                                             "",
		`to: {http: {url: "http://x", body: "{'id': key}"}}`:                                                        "",
		`to: {http: {url: "http://x", body: data.name}}`:                                                            "notify the endpoint",
		`to: {entity: {kind: k, key: key, command: C}}`:                                                             "entities",
		"types: [gesta.deleted]\nto: {entity: {kind: k, key: key, command: C}}":                                     "",
		"with_state: true\nto: {chief_of_state: {read_side: r, host: h, port: 1}}":                                  "read side r",
	} {
		all, err := resource.Read(resource.File{Name: "it.yaml", Text: []byte("kind: subscription\nname: it\ntopic: orders\n" + to)})
		if err != nil {
			t.Fatal(to, err)
		}
		got := residualData("it", all[0].Body.(*resource.Subscription))
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", to, got, want)
		}
	}
}

func TestFormerSinks(t *testing.T) {
	const redis, table = `"redis": {"url": "redis://x", "prefix": "a:", "columns": "data"`, `"postgres": {"url": "postgres://x/y", `
	for _, c := range [][3]string{
		{redis, redis + `, "key": "key"`, ""},
		{redis, redis + `, "key": "topic + key"`, "other keys"},
		{table + `"table": "t", "upsert": {"id": "data.id"}`, table + `"table": "t", "upsert": {"id": "key"}`, "other keys"},
		{table + `"statements": {"A": {"sql": "delete from a"}}`, table + `"statements": {"B": {"sql": "delete from a"}}`, ""},
		{table + `"statements": {"A": {"sql": "delete from a"}}`, table + `"statements": {"A": {"sql": "delete from b"}}`, "manually"},
	} {
		r := &resource.Resource{Kind: resource.KindSubscription, Name: "it"}
		for _, to := range c[:2] {
			r.Versions = append(r.Versions, resource.Version{Spec: []byte(`{"topic": "orders", "to": {` + to + `}}}`)})
		}
		if got := formerSinks(r, []uint32{1})[0]; got.Reads("orders") != (c[2] != "") || !strings.Contains(got.Residue, c[2]) {
			t.Errorf("%q: got %t, %q", c, got.Reads("orders"), got.Residue)
		}
	}
}
