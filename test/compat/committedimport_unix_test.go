//go:build unix

package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestCommittedImportKeepsItsRule finishes an import that an earlier release has begun, with and without an upgrade of
// the server. The captured row is omitted, and arrives with a snapshot.
func TestCommittedImportKeepsItsRule(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, before06(release.hasDeployments), func(t *testing.T, r release) {
		t.Run("upgraded server", func(t *testing.T) { finishCommittedImport(t, r, current(t)) })
		t.Run("old server", func(t *testing.T) {
			testkit.Long(t, "repeats the import")
			finishCommittedImport(t, r, r.binary(t))
		})
	})
}

func finishCommittedImport(t *testing.T, r release, server string) {
	db, url := startItemsDatabase(t)
	fromAddr, toAddr, data := testkit.FreeAddr(t), testkit.FreeAddr(t), t.TempDir()
	startMode := func(program, addr, data string) *process {
		return start(t, program, []string{"COMMITTED_API_ADDR=" + addr, "SHOP=" + url}, "as", "committed", "--data", data)
	}
	from, to := startMode(r.binary(t), fromAddr, t.TempDir()), startMode(r.binary(t), toAddr, data)
	postDocument(t, fromAddr, "type/items", `type = {name = "Items"}`)
	postDocument(t, fromAddr, "ingestable/items", itemsIngestable)
	awaitItem(t, from, "pen")
	postDocument(t, fromAddr, "proposal", `{"entities": [{"typeId": "items", "key": "9", "data": {"name": "cap"}}]}`)
	args := []string{"import-committed", "--from", "http://" + fromAddr, "--to", "http://" + toAddr,
		"--without-schemas", "--work-dir", t.TempDir()}
	run := func(program, stage string, more ...string) {
		t.Helper()
		got := execute(t, program, nil, "", slices.Concat(args, more, []string{"-o", "json"})...)
		for _, want := range []string{`"stage":"` + stage, `"commits":1,`, `"omitted":1`} {
			if !strings.Contains(got.stdout, want) {
				t.Fatalf("got %+v, want %s", got, want)
			}
		}
	}
	run(r.binary(t), "copying")
	to.stop(t)
	to = startMode(server, toAddr, data)
	run(inProcess, "detached", "--finish")
	from.stop(t)
	testkit.Eventually(t, "Committed's slot is dropped", func() bool {
		_, err := db.Exec("select pg_drop_replication_slot('committed_slot')")
		return err == nil
	})
	run(inProcess, "complete", "--finish")
	awaitItem(t, to, "pen")
	report := execute(t, inProcess, nil, "", append(args, "--finish")...)
	if !strings.Contains(report.stdout, "without the captured history") || strings.Contains(report.stdout, "verified") {
		t.Errorf("got %+v, want a warning instead of a verified import", report)
	}

	// This importer also works with a server that cannot record imports.
	gesta(t, to.grpc, `{"specversion":"1.0","id":"1","source":"s","type":"T"}`, "import", "-", "--topic", "t")
	to.stop(t)
}
