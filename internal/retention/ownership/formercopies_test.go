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

func TestReceiptsDoNotCallAReadableCopyErased(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.copyTwice()
		want(t, f.db.PauseSource(t.Context(), "first", false), nil)
		awaitSources()
		f.erase(client.EraseOwnerOptions{Now: true})
		awaitSources()
		const remains = "topic second may still have"
		wantText(t, f.articleReceipt("17"), remains)
		wantText(t, f.receipt(), remains)

		want(t, f.db.DeleteResource(t.Context(), "source", "first"), nil)
		wantText(t, f.receipt(), "topic first may still have")
		wantText(t, f.receipt(), "gesta read first/17")
		for _, h := range f.receipt().Holders {
			stored := h.Kind == "source" || strings.Contains(h.Reason, "caught up")
			if marked := strings.Contains(h.Reason, "as of the erasure"); marked != stored {
				t.Errorf("%v: marked as possibly outdated = %t, want %t", h, marked, stored)
			}
		}
	})
}
