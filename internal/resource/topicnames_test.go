package resource

import (
	"strings"
	"testing"
)

func TestTablesWithSimilarNamesGetDistinctTopics(t *testing.T) {
	for _, c := range []struct{ topic, tables, want string }{
		{"s.{table}", "заказы, items", "s.------ s.items"},
		{"s.{table}", "заказы, товары", "s.-------c2415a64 s.-------626cf0d0"},
		{"s.{table}", "a b, a-b", "s.a-b-806c5cd3 s.a-b"},
		{"{schema}.{table}", "x.заказы, y.товары", "x.------ y.------"},
		{"s{schema}.{table}", "甲.t, 乙.t", "s--63ae8289.t s--ed7e9f7f.t"},
	} {
		text := `{kind: source, name: a, topic: "` + c.topic + `", postgres: {url: "postgres://h/d", tables: [` + c.tables + `]}}`
		if got := strings.Join(read(t, text)[0].Body.(*Source).Topics(), " "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.tables, got, c.want)
		}
	}
}
