package view_test

import (
	"testing"

	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

func TestViewHasAnIndexOfNumericKeys(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t}")
		c.put("t", "007", "Set", "1")
		c.put("t", "7up", "Set", "1")
		n.want("v", "select count(*) from v", "2")
		names, _, err := n.query(t.Context(), view.Request{Views: []string{"v"}}, "select name from sqlite_schema where name like '%numeric key'")
		if err != nil || len(names) != 1 {
			t.Fatalf("got the indexes %q, %v", names, err)
		}
		index := sqlite.Quote(names[0])
		sql := "select key from v indexed by " + index + " where key = cast(key as numeric) and cast(key as numeric) = 7"
		n.want("v", sql, "007")
	})
}

func TestTextColumnsSurviveARestart(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t, columns: {text: data.a, mixed: data.b}}")
		c.put("t", "1", "Set", `{"a": "1", "b": 1}`)
		c.put("t", "2", "Set", `{"b": "2"}`)
		n.want("v", "select count(*) from v", "2")
		n.Stop()
		n.Start()
		n.want("v", "select count(*) from v", "2")
		v := n.store.Catalog().Tables["v"]
		notations := map[string]sqlite.Notations{"text": sqlite.AsNumeral, "mixed": sqlite.AsNumber | sqlite.AsNumeral}
		for i, column := range v.Columns {
			if got, want := v.Notations(i), notations[column.Name]; got != want {
				t.Errorf("%s has the notations %03b, want %03b", column.Name, got, want)
			}
			if got, want := v.HasOnlyText(i), column.Name == "text"; got != want {
				t.Errorf("HasOnlyText of %s is %t, want %t", column.Name, got, want)
			}
		}
	})
}
