package ownership_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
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
