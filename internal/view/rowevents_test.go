package view_test

import (
	"strings"
	"testing"
	"time"
)

const refusal = `{"table":"public.users","key":{"id":1},"place":"0/1","reason":"too large"}`

func TestPatchViewOfRowEvents(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		notes := c.notes(`{kind: view, name: users, topic: users, columns: {name: data.after.name, role: data.after.prefs.role}}`)
		if !strings.Contains(notes, "RowDeleted") {
			t.Errorf("got the notes %q, want one about deleted rows", notes)
		}
		after := func(typ, data, want string) {
			t.Helper()
			c.put("users", "1", typ, data)
			c.members[0].want("users", "select name, role, (select group_concat(key) from json_each(_error)) from users", want)
		}
		after("RowRead", `{"after":{"name":"a","prefs":{"role":"admin"}}}`, "a|admin|<nil>")
		after("RowUpdated", `{"after":{"name":"b"},"unchanged":["prefs"]}`, "b|admin|<nil>")
		after("Patched", `{"after":{"name":"c"}}`, "c|admin|<nil>")
		after("gesta.refused", `{"type":"Patched","reason":"not a captured row"}`, "c|admin|<nil>")
		after("gesta.refused", refusal, "c|admin|name,role")
		after("RowUpdated", `{"after":{"name":"d"},"unchanged":["prefs"]}`, "d|admin|role")
		after("RowUpdated", `{"after":{"name":"e","prefs":{}},"unchanged":["role"]}`, "e|<nil>|<nil>")
		after("RowDeleted", `{"before":{"id":1}}`, "e|<nil>|<nil>")
	})
}

func TestRefusalInOtherViews(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply(`{kind: view, name: ruled, topic: users, columns: {n: {type: integer}}, rules: [{create: true, set: {n: 1}}]}
---
{kind: view, name: log, topic: users, per_event: true}
---
{kind: view, name: deletions, topic: users, per_event: true, types: [RowDeleted]}
---
{kind: view, name: others, topic: users, where: 'key != "1"'}`)
		c.put("users", "1", "RowRead", `{"after":{}}`)
		c.put("users", "1", "gesta.refused", refusal)
		for name, want := range map[string]string{"ruled": "1|1", "log": "2|1", "deletions": "0|0", "others": "0|0"} {
			c.members[0].want(name, "select count(*), count(_error) from "+name, want)
		}
	})
}

func TestCapturedViewWaitsForDefinition(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply("{kind: view, name: users, topic: users, captured: true, indexes: [[name]]}")
		c.members[0].wantUnavailable("users", "building")
		c.put("users", "1", "RowRead", `{"after":{"name":"ann"}}`)
		c.Await("the view is stalled", func() bool { return c.status("users").State == "stalled" })
		c.members[0].wantUnavailable("users", "no source has captured a table")
	})
}

func TestCapturedViewOfPartitionedTopicStalls(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		_, err := c.db.AddShard(t.Context(), 1)
		c.must(err)
		c.awaitLeaders()
		c.apply("{kind: topic, name: users, shards: [1, 2]}")
		c.apply("{kind: view, name: users, topic: users, captured: true}")
		for _, key := range "abcdefghijklmnop" {
			c.put("users", string(key), "RowRead", `{"after":{"name":"a"}}`)
			wait(time.Second)
		}
		c.Await("the view reports that it has no source", func() bool {
			all, _, err := c.db.Views(t.Context(), "users")
			return err == nil && all[0].State == "stalled" && strings.Contains(all[0].Reason, "no source")
		})
	})
}
