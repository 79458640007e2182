package ownership_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

func TestReceiptsNameRestorePointsWithRemovedEvents(t *testing.T) {
	for name, c := range map[string]struct {
		earlyStream string
		remove      func(*fixture)
		named       bool
	}{
		"deletion":   {"article/17", func(f *fixture) { f.deleteArticle("17") }, true},
		"compaction": {"article/17", func(f *fixture) { f.keep("{newest: true, after: 0s}") }, true},
		"new stream": {"article/18", func(*fixture) {}, false},
	} {
		t.Run(name, func(t *testing.T) {
			onArticles(t, "owners: [key]", func(t *testing.T, f *fixture) {
				namesPoint := func(holders any) bool { return strings.Contains(fmt.Sprint(holders), "restore point early") }
				f.apply(fmt.Sprintf("{kind: backup, name: offsite, to: {directory: %q}}", t.TempDir()))
				f.put(c.earlyStream, `{}`)
				must(f.db.CreateRestorePoint(t.Context(), "offsite", "early"))(t)
				<-time.After(5 * time.Second)
				f.put("article/17", `{}`)
				c.remove(f)
				f.put("article/17", `{}`)
				f.eraseNow()
				for range 2 { // a later deletion changes nothing
					want(t, namesPoint(f.receipt().Holders), c.named)
					want(t, namesPoint(f.articleReceipt("17").Holders), c.named)
					f.put("article/17", `{}`)
					f.deleteArticle("17")
				}
			})
		})
	}
}

// The search cannot read the streams that were erased before it.
func TestReceiptNamesRestorePointsOfEarlierErasures(t *testing.T) {
	onArticles(t, "owners: [data.author]", func(t *testing.T, f *fixture) {
		f.apply(fmt.Sprintf("{kind: backup, name: offsite, to: {directory: %q}}", t.TempDir()))
		f.put("user/18", `{}`)
		must(f.db.CreateRestorePoint(t.Context(), "offsite", "unrelated"))(t)
		for _, key := range []string{"b", "a", "c"} {
			<-time.After(5 * time.Second)
			f.put("article/"+key, `{"author":"17"}`)
			must(f.db.CreateRestorePoint(t.Context(), "offsite", key))(t)
			must(f.db.Erase(t.Context(), "article", []string{key}, client.EraseOptions{Now: true}))(t)
		}
		f.eraseNow()
		for point, named := range map[string]bool{"unrelated": false, "a": true, "b": true, "c": true} {
			if holders := fmt.Sprint(f.receipt().Holders); strings.Contains(holders, "restore point "+point+" ") != named {
				t.Errorf("got %s; want restore point %s to be named: %t", holders, point, named)
			}
		}
	})
}
