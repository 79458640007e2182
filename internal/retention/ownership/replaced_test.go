package ownership_test

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/client"
)

func TestErasingTheNextUserOfAKeyKeepsItsDeletionUnsearched(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17}`)
		f.deleteArticle("a")
		for range 2 {
			f.put("article/a", `{"by": 18}`)
			must(f.db.EraseOwner(t.Context(), "user", "18", client.EraseOwnerOptions{Now: true}))(t)
			want(t, codes(f.eraseNow()), "events_not_searched")
		}
	})
}

func TestErasingAKeyAgainLeavesAReceiptUnchanged(t *testing.T) {
	for _, deletedFirst := range []bool{false, true} {
		onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
			f.put("article/a", `{"by": 17}`)
			if deletedFirst {
				f.deleteArticle("a")
			}
			original := fmt.Sprint(f.eraseNow())
			for range 2 {
				must(f.db.Erase(t.Context(), "article", []string{"a"}, client.EraseOptions{}))(t)
				want(t, fmt.Sprint(f.receipt()), original)
				f.put("article/a", `{"by": 18}`)
				f.deleteArticle("a")
			}
		})
	}
}
