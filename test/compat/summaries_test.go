package compat

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

const summarizedPoints = `
kind: view
name: points
topic: game
per_event: true
columns: {n: {value: data.N, type: integer}}
summaries: {by_key: {sql: "select key, sum(n) as total from points group by key"}}`

// TestStoredSummaries opens a data directory that has a view with a summary, and restores its backup.
func TestStoredSummaries(t *testing.T) {
	testkit.Slow(t, "restores a backup")
	t.Parallel()
	forEachReleaseThat(t, release.hasSummaries, func(t *testing.T, r release) {
		for _, s := range []*session{
			r.open(t, "summaries.tar.gz"),
			openRestored(t, r.path("summaries-backup.tar.gz"), current(t), inProcess, "latest"),
		} {
			const totals = "select key, total from points_by_key order by key"
			c := dial(t, s.p.grpc)
			expectQuery(t, c, "", totals, "[[ann 11] [bob 2]]")
			s.mustPlay([]exchange{command(`append game/bob Added {"N":20}`)})
			expectQuery(t, c, "", totals, "[[ann 11] [bob 22]]")
			s.stopAndCheck(t)
		}
	})
}

func recordSummaries(t *testing.T, r release) {
	dir, repository, secrets := t.TempDir(), t.TempDir(), t.TempDir()
	writeSecret(t, secrets)
	s := openSession(t, r.binary(t), r.binary(t), dir, append([]string{"--secrets", secrets}, smallSegments...)...)
	const backup = "{kind: backup, name: local, to: {directory: %q}, encryption: {key: {secret: key}}}"
	s.mustPlay([]exchange{
		apply(summarizedPoints, ""),
		command(`append game/ann Added {"N":1}`),
		command(`append game/bob Added {"N":2}`),
		command(`append game/ann Added {"N":10}`),
		sqlCommand("select * from points_by_key"),
		apply(fmt.Sprintf(backup, repository), ""),
		command("backup create last"),
		command("delete backup local"),
	})
	s.p.stop(t)
	saveArchive(t, r.path("summaries"), dir)
	saveArchive(t, r.path("summaries-backup"), repository)
}
