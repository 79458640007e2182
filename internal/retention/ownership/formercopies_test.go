package ownership_test

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

func TestReceiptsNameTheDependentsOfARemainingCopy(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		ctx := t.Context()
		f.put("article/a", `{"by": 17}`)
		f.apply(`
{kind: source, name: middle, topic: middle, events: {topic: article}}
---
{kind: source, name: former, topic: former, events: {topic: middle}}
---
{kind: source, name: last, topic: last, events: {topic: former}}
---
{kind: subscription, name: feed-1, topic: former}
---
{kind: subscription, name: feed-2, topic: last}`)
		awaitSources()
		want(t, f.db.DeleteResource(ctx, "source", "former"), nil)
		want(t, f.db.DeleteResource(ctx, "source", "middle"), nil)
		must(f.db.DeleteTopicWithEvents(ctx, "middle", false))(t)
		f.eraseNow()
		for _, receipt := range f.bothReceipts() {
			wantText(t, receipt, "feed-1")
			wantText(t, receipt, "feed-2")
		}

		must(f.db.Erase(ctx, "former", []string{"a"}, client.EraseOptions{Now: true}))(t)
		for _, receipt := range f.bothReceipts() {
			want(t, strings.Contains(receipt, "feed-"), false)
		}
	})
}
