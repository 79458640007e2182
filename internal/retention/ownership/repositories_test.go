package ownership_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// backUpTo applies the backup, and creates a restore point.
func (f *fixture) backUpTo(dir string) {
	f.apply(fmt.Sprintf("{kind: backup, name: offsite, to: {directory: %q}}", dir))
	must(f.db.CreateRestorePoint(f.t.Context(), "offsite", "before"))(f.t)
}

// bothReceipts returns the text of the receipts of the owner and of article/a.
func (f *fixture) bothReceipts() []string {
	return []string{fmt.Sprint(f.receipt()), fmt.Sprint(f.articleReceipt("a"))}
}

func TestReceiptsNameABackupThatHasDisappeared(t *testing.T) {
	for name, lost := range map[string]string{"repository": "", "timelines": "timelines"} {
		t.Run(name, func(t *testing.T) {
			onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
				dir := t.TempDir()
				f.put("article/a", `{"by": 17}`)
				f.backUpTo(dir)
				f.eraseNow()
				<-time.After(time.Minute)
				want(t, os.RemoveAll(filepath.Join(dir, lost)), nil)
				for range 2 { // before and after the next upload
					for _, receipt := range f.bothReceipts() {
						wantText(t, receipt, "may contain the events; its repository could not be read")
						wantText(t, receipt, "may lack this request")
					}
					f.put("article/b", `{"by": 18}`)
					<-time.After(20 * time.Second)
				}
			})
		})
	}
}

func TestReceiptsNameFormerRepositories(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		unrelated, first, second := t.TempDir(), t.TempDir(), t.TempDir()
		check := func(deleted bool) {
			t.Helper()
			receipts := f.bothReceipts()
			for e, err := range f.db.Erasures(t.Context(), "same", "a") {
				receipts = append(receipts, fmt.Sprint(must(e, err)(t)))
			}
			want(t, len(receipts), 3)
			for _, receipt := range receipts {
				wantText(t, receipt, "used until 2000-01-01T00:02") // the first
				want(t, strings.Contains(receipt, "used at the time of the request"), deleted)
				want(t, strings.Contains(receipt, "used until 2000-01-01T00:00"), false) // the unrelated one
				want(t, strings.Contains(receipt, filepath.Dir(first)), false)
			}
		}
		f.backUpTo(unrelated)
		f.backUpTo(first)
		<-time.After(2 * time.Minute)
		f.put("article/a", `{"by": 17}`)
		f.apply(articleCopies)
		awaitSources()
		f.backUpTo(second)
		f.erase(client.EraseOwnerOptions{})
		awaitSources()
		check(false)

		wantText(t, must(f.db.PlanResourceDeletion(t.Context(), "backup", "offsite"))(t).Notes, "receipts")
		want(t, f.db.DeleteResource(t.Context(), "backup", "offsite"), nil)
		check(true)
		f.eraseNow()
		check(true)
		f.put("article/a", `{"by": 18}`)
		f.deleteArticle("a")
		awaitSources()
		check(true)
	})
}

// The restore points after a corrupt checkpoint cannot be listed, but their data is still in the repository.
func TestReceiptsNameABackupWithACorruptCheckpoint(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		dir := t.TempDir()
		f.put("article/a", `{"by": 17}`)
		f.backUpTo(dir)
		f.eraseNow()
		<-time.After(time.Minute)
		checkpoints := must(filepath.Glob(filepath.Join(dir, "*", "checkpoints", "*")))(t)
		for _, file := range checkpoints[1:] {
			want(t, os.WriteFile(file, []byte("corrupt"), 0o600), nil)
		}
		for _, receipt := range f.bothReceipts() {
			wantText(t, receipt, "may contain the events; its repository could not be read")
		}
	})
}
