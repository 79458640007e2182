//go:build unix

package compat

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestCommittedImportKeepsItsRule finishes an import that 0.5 has begun. The archive has the importer's work directory and
// those of both servers. The first has captured the row "pen" from PostgreSQL, and has one other proposal. The captured
// row is omitted, and arrives with a snapshot.
func TestCommittedImportKeepsItsRule(t *testing.T) {
	t.Parallel()
	_, url := startItemsDatabase(t)
	dir := release05.unpack(t, "committed-import.tar.gz")
	fromAddr, toAddr := testkit.FreeAddr(t), testkit.FreeAddr(t)
	startMode := func(addr, data, url string) *process {
		env := []string{"COMMITTED_API_ADDR=" + addr, "SHOP=" + url}
		return start(t, current(t), env, "as", "committed", "--data", filepath.Join(dir, data))
	}
	// The first server's database is gone. It would capture the row of the new one as a further change.
	from := startMode(fromAddr, "from", "postgres://postgres@"+unreachableServer(t)+"/postgres")
	to := startMode(toAddr, "to", url)
	finish := func(flags ...string) result {
		args := []string{"import-committed", "--from", "http://" + fromAddr, "--to", "http://" + toAddr,
			"--without-schemas", "--work-dir", filepath.Join(dir, "work"), "--finish"}
		return execute(t, inProcess, nil, "", append(args, flags...)...)
	}
	reach := func(stage string) {
		t.Helper()
		got := finish("-o", "json")
		for _, want := range []string{`"stage":"` + stage, `"commits":1,`, `"omitted":1`} {
			if !strings.Contains(got.stdout, want) {
				t.Fatalf("got %+v, want %s", got, want)
			}
		}
	}
	reach("detached")
	from.stop(t)
	reach("complete")
	testkit.Eventually(t, "the snapshot has the row", func() bool {
		return strings.Contains(httpGet(t, to.http, "/v1/shards/1/events"), `"pen"`)
	})
	if report := finish(); !strings.Contains(report.stdout, "without the captured history") || strings.Contains(report.stdout, "verified") {
		t.Errorf("got %+v, want a warning instead of a verified import", report)
	}
	to.stop(t)
}
