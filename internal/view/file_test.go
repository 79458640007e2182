package view_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// editFile runs statements on the file of the views while the node is stopped.
func (m *member) editFile(sql string) {
	path := m.store.Catalog().Path
	m.Stop()
	conn, err := sqlite.Open(path)
	m.c.must(err)
	m.c.must(conn.Exec(sql))
	m.c.must(conn.Close())
	m.Start()
}

func TestSearchIndexOfAnotherTokenizerIsRebuilt(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		const isMarked = `select identity like '% tokenizer %' from "@file"`
		c.apply("{kind: view, name: plain, topic: t}")
		n.want("plain", isMarked, "0") // so another tokenizer keeps the file
		c.apply("{kind: view, name: v, topic: t, columns: {text: data.text}, search: [text]}")
		c.put("t", "erased", "Set", `{"text":"Łódźsecret 秘密"}`)
		c.put("t", "kept", "Set", `{"text":"Straße"}`)
		n.want("v", isMarked, "1")
		n.want("v", "select key from v_search('lodzsecret 密')", "erased")
		c.must(c.eraseNow("t", "erased"))
		c.Await("the erasure is complete", func() bool { return c.erasureState("t", "erased") == "erased" })
		if found := n.filesContain("secret", "秘", "密"); len(found) > 0 {
			t.Errorf("the files contain %q", found)
		}

		n.editFile(`update "@file" set identity = identity || '.1'; delete from v_search`)
		n.want("v", "select key from v_search('strasse')", "kept")
	})
}

func TestStatisticsContainNoValues(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: v, topic: t, split: data.list, columns: {text: item}, indexes: [[text, key]]}")
		c.put("t", "k", "Set", `{"list":[`+strings.Repeat(`"secret1","secret2","secret3","secret4",`, 300)+`"secret5"]}`)
		c.Await("the view has statistics", func() bool {
			rows, _, _ := n.query(t.Context(), view.Request{Views: []string{"v"}}, "select stat from sqlite_stat1 where idx like '%text%'")
			return fmt.Sprint(rows) == "[1201 96 96]" // the geometric mean of 300, 300, 300, 300 and 1
		})
		n.want("v", "select count(*) from sqlite_stat4", "0")
		c.must(c.eraseNow("t", "k"))
		c.Await("the erasure is complete", func() bool { return c.erasureState("t", "k") == "erased" })
		if found := n.filesContain("secret"); len(found) > 0 {
			t.Errorf("the files contain %q", found)
		}
	})
}

// A trigger records each offset that the view saves while it catches up in several batches.
func TestViewStopsOnlyBetweenCommits(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply("{kind: view, name: first, topic: other}")
		n.want("first", "select count(*) from first", "0")
		n.editFile(`create table offsets (n); create trigger saved after update of progress on "@tables"
			when new.definition ->> 'name' = 'v' begin insert into offsets values (new.progress ->> '$.cursors.1.offset'); end`)
		events := func(topic string, count int) client.Append {
			a := client.Append{Topic: topic, Key: "k"}
			for range count {
				a.Events = append(a.Events, client.Event{Type: "Set", Data: []byte("{}")})
			}
			return a
		}
		for range 30 {
			_, err := c.db.Commit(t.Context(), []client.Append{events("before", 2), events("t", 55), events("after", 3)})
			c.must(err)
		}
		c.apply("{kind: view, name: v, topic: t}")
		n.want("v", "select distinct n from offsets order by n", "1140", "1800")
	})
}
