package view_test

import (
	"testing"
	"time"
)

const zonedViews = `
{kind: topic, name: meetings}
---
{kind: view, name: typed, topic: meetings, columns: {v: {value: data.at, type: timestamp}}}
---
{kind: view, name: parsed, topic: meetings, columns: {v: timestamp(data.at)}}
---
{kind: view, name: filtered, topic: meetings, where: timestamp(data.at) != recorded, columns: {v: data.at}}
---
{kind: view, name: past, topic: meetings, history: true, columns: {v: {value: data.at, type: timestamp}}}
---
{kind: view, name: other, topic: meetings, columns: {v: key, w: {value: key, type: timestamp}}}`

func TestTimesWithZoneNames(t *testing.T) {
	const (
		zoned  = "2026-03-01T09:00:00.123456789-03:00[America/Argentina/ComodRivadavia]"
		stored = "2026-03-01T12:00:00.123456789Z"
	)
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(zonedViews)
		c.put("meetings", "a", "Met", `{"at": "`+zoned+`"}`)
		c.put("meetings", "b", "Met", `{"at": "2026-03-01T09:00:00[Europe/Berlin]"}`) // fails in every release
		want := func(values map[string]string) {
			t.Helper()
			wait(2 * time.Second)
			c.awaitReady()
			for name, value := range values {
				n.want(name, "select v from "+name+" where v is not null and key = 'a'", value)
			}
		}
		want(map[string]string{"typed": stored, "parsed": stored, "past": stored, "filtered": zoned})
		n.want("typed", "select key from typed where v is null", "b")

		// Release 0.5 has written the tables.
		n.editFile(`update "@tables" set progress = json_remove(progress, '$.zone_names');
			update typed set v = null; update parsed set v = null; delete from filtered; update other set v = 'kept'`)
		want(map[string]string{"typed": stored, "parsed": stored, "past": stored, "filtered": zoned, "other": "kept"})

		n.editFile(`update filtered set v = 'kept'`)
		want(map[string]string{"filtered": "kept"})
	})
}

// A table does not count the errors of its past versions.
func TestRefusedZoneNameInHistory(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(`{kind: topic, name: meetings}`)
		c.apply(`{kind: view, name: past, topic: meetings, history: true, columns: {v: timestamp(data.at), k: key}}`)
		c.put("meetings", "a", "Met", `{"at": "2026-03-01T09:00:00[Europe/Berlin]"}`) // fails in every release
		c.put("meetings", "a", "Met", `{"at": "2026-03-01T09:00:00Z"}`)
		c.awaitReady()
		n.want("past", "select k from past where _error is null", "a")

		n.editFile(`update "@tables" set progress = json_remove(progress, '$.zone_names'); update past set k = 'old'`)
		wait(2 * time.Second)
		c.awaitReady()
		n.want("past", "select k from past", "a")
	})
}
