package ownership_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestStoredViewOfEventsIsRecognized(t *testing.T) {
	const (
		oldReason = "may have data from topic article that the erasure does not reach; delete it there"
		mark      = `,"EventsOf":"article"`
	)
	testcluster.Run(t, func(t *testing.T) {
		var o ownership.Options
		f := start(t, []string{"n1"}, node.WithOwnership(func(current *ownership.Options) { o = *current }))
		f.apply("{kind: view, name: v, topic: article}")
		f.put("article/a", `{"by": 17}`)
		f.deleteArticle("a")
		f.eraseNow()
		namesView := func() bool { return strings.Contains(places(f.receipt()), "view:v") }
		f.Await("the view has applied the removal", func() bool { return !namesView() })
		stored := string(must(ownership.LoadRecord(t.Context(), o, "17"))(t))
		wantText(t, stored, `{"Kind":"view","Name":"v","Reason":"`+oldReason+`"`+mark+"}")

		for _, c := range []struct {
			name    string
			changes []string // pairs of old and new text
			named   bool
		}{
			{"another reason", []string{oldReason, "reworded"}, false},
			{"written by release 0.6", []string{mark, ""}, false},
			{"named for another topic", []string{mark, "", "from topic article", "from topic follow"}, true},
		} {
			data := json.RawMessage(strings.NewReplacer(c.changes...).Replace(stored))
			log := must(o.Router.Shard(1))(t)
			must(log.Append(t.Context(), ownership.RecordCommit("17", "owner.finished", data)))(t)
			if got := namesView(); got != c.named {
				t.Errorf("%s: the receipt names the view: %t, want %t", c.name, got, c.named)
			}
		}
	})
}
