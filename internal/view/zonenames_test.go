package view_test

import "testing"

const zonedViews = `
{kind: topic, name: meetings}
---
{kind: view, name: typed, topic: meetings, columns: {v: {value: data.at, type: timestamp}}}
---
{kind: view, name: parsed, topic: meetings, columns: {v: timestamp(data.at)}}
---
{kind: view, name: filtered, topic: meetings, where: timestamp(data.at) != recorded, columns: {v: data.at}}
---
{kind: view, name: past, topic: meetings, history: true, columns: {v: {value: data.at, type: timestamp}}}`

func TestTimesWithZoneNames(t *testing.T) {
	const (
		zoned  = "2026-03-01T09:00:00.123456789-03:00[America/Argentina/ComodRivadavia]"
		stored = "2026-03-01T12:00:00.123456789Z"
	)
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(zonedViews)
		c.put("meetings", "a", "Met", `{"at": "`+zoned+`"}`)
		c.put("meetings", "b", "Met", `{"at": "2026-03-01T09:00:00[Europe/Berlin]"}`) // it has no offset
		for name, value := range map[string]string{"typed": stored, "parsed": stored, "past": stored, "filtered": zoned} {
			n.want(name, "select v from "+name+" where v is not null and key = 'a'", value)
		}
		n.want("typed", "select key from typed where v is null", "b")
	})
}
