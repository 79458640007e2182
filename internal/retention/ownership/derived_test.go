package ownership_test

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// awaitSources lets the derived topics catch up, in virtual time.
func awaitSources() { <-time.After(10 * time.Second) }

func TestDeletionInAnInputStaysUnsearched(t *testing.T) {
	for name, hide := range map[string]func(*fixture){
		"replaced record": func(f *fixture) {
			f.put("order/a", `{"by": 18}`)
			awaitSources()
			must(f.db.EraseOwner(f.t.Context(), "user", "18", client.EraseOwnerOptions{Now: true}))(f.t)
		},
		"deleted source": func(f *fixture) { want(f.t, f.db.DeleteResource(f.t.Context(), "source", "article"), nil) },
	} {
		t.Run(name, func(t *testing.T) {
			onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
				f.put("order/a", `{"by": 17}`)
				f.apply("{kind: source, name: article, topic: article, events: {topic: order}}")
				awaitSources()
				must(f.db.DeleteStream(t.Context(), "order", "a", false))(t)
				awaitSources()
				hide(f)
				want(t, codes(f.eraseNow()), "events_not_searched")
			})
		})
	}
}
