package rowscope

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestWarning(t *testing.T) {
	const (
		postgres = `postgres: {url: "postgres://x/y", table: t, `
		mysql    = `mysql: {url: "mysql://x/y", table: t, `
		sqlite   = `sqlite: {file: x, table: t, `
		redis    = `redis: {url: "redis://x", prefix: "a:", columns: data, `
	)
	for _, c := range []struct{ topics, to, missing string }{
		{"a, b", postgres, ""},
		{"a", postgres + `upsert: {id: int(key), line: data.line}`, ""},
		{"a, b", postgres + `upsert: {t: topic, id: key}`, ""},
		{"a, b", postgres + `upsert: {id: data.id}`, ""},
		{"a, b", postgres + `upsert: {t: data.tenant, id: key}`, "topic"},
		{"a, b", postgres + `upsert: {t: 'topic + "/" + data.tenant', id: key}`, "topic"},
		{"a*", mysql + `upsert: {id: key}`, "topic"},
		{"a", mysql + `upsert: {t: 'key.split(":")[0]', id: data.id}`, "key"},
		{"a", sqlite + `upsert: {t: 'key.split(":")[0]', stream: key}`, ""},
		{"a, b", sqlite + `split: data.items, upsert: {id: key, sku: item.sku}`, "topic"},
		{"a", redis, ""},
		{"a, b", redis, "topic"},
		{"a, b", redis + `key: 'topic + "/" + key'`, ""},
		{"a, b", redis + `key: topic + key`, "topic and key"},
	} {
		text := "{kind: subscription, name: it, topics: [" + c.topics + "], to: {" + c.to + "}}}"
		all, err := resource.Read(resource.File{Name: "it.yaml", Text: []byte(text)})
		if err != nil {
			t.Fatal(text, err)
		}
		got := Warning("it", all[0].Body.(*resource.Subscription), nil)
		if (got == "") != (c.missing == "") || got != "" && !strings.Contains(got, "whole "+c.missing) {
			t.Errorf("%s: got %q, want it to ask for %q", text, got, c.missing)
		}
	}
}

func TestSharedTable(t *testing.T) {
	for upsert, warns := range map[string]bool{
		`"id": "key", "t": "data.tenant"`: true,
		`"id": "key", "t": "topic"`:       false,
		`"id": "key", "t": "'NAME'"`:      false,
		`"id": "'NAME:' + key"`:           false,
	} {
		var all []resource.Resource
		for _, name := range []string{"a", "b"} {
			spec := `{"topic": "NAME", "to": {"sqlite": {"file": "x", "table": "t", "upsert": {` + upsert + `}}}}`
			versions := []resource.Version{{Spec: []byte(strings.ReplaceAll(spec, "NAME", name))}}
			all = append(all, resource.Resource{Kind: resource.KindSubscription, Name: name, Versions: versions})
		}
		s, err := all[0].Subscription()
		if err != nil {
			t.Fatal(err)
		}
		if got := Warning("a", s, Sinks(all)); strings.Contains(got, "subscription b") != warns {
			t.Errorf("%s: got %q", upsert, got)
		}
	}
}
