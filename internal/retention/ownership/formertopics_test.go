package ownership_test

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

func TestReceiptNamesTopicThatLeftTheOwnership(t *testing.T) {
	for name, leaveEvents := range map[string]func(*fixture){
		"refused event": func(f *fixture) { f.put("article", `{"by": 17}`) },
		"unknown owner": func(f *fixture) { f.put("article/a", `{"by": {"id": 17}}`) },
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, f *fixture) {
				f.put("user/17", `{}`)
				leaveEvents(f)
				f.erase(client.EraseOwnerOptions{Now: true})
				<-time.After(10 * time.Second)
				want(t, f.receipt().MustRepeat, true)

				f.apply("{kind: ownership, name: user, topics: [{topic: user, owners: [key]}]}")
				want(t, places(f.eraseNow()), "topic:article") // the other former topics do not exist

				f.apply("{kind: ownership, name: user, topics: [{topic: user, owners: [key]}, {topic: article, owners: [key]}]}")
				want(t, places(f.eraseNow()), "")
			})
		})
	}
}
