package sqlite

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestPurge deletes a stream while a reader prevents the log from being truncated, and closes the file. The pending
// purge is reported, and is completed after the file has been reopened.
func TestPurge(t *testing.T) {
	const table, secret = `{"table": "t", "upsert": {"id": "key"}, "columns": {"name": "data.name"}}`, "Annabel-Lee"
	files := &Files{Dir: t.TempDir()}
	residue := func() string { return files.Residue(t.Context(), func(string) bool { return true })[fileName] }
	reader, err := files.Reader(fileName)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	t.Run("blocked", func(t *testing.T) {
		s := open(t, files, table, "s")
		s.Write(event{"A", "1", `{"name": "` + strings.Repeat(secret, 2000) + `"}`}, event{"A", "2", `{"name": "Ben"}`})
		s.Write(event{"A", "1", `{"name": "Ann"}`}) // frees the pages of the first value
		rows, err := reader.Query("select id from t")
		if err != nil || !rows.Next() {
			t.Fatal(err)
		}
		defer rows.Close()
		s.Write(event{"gesta.deleted", "1", ""})
		s.dialect.file.purger.stop()
	})
	if !strings.Contains(residue(), "vacuumed") {
		t.Errorf("the pending purge is reported as %q", residue())
	}
	t.Run("reopened", func(t *testing.T) {
		s := open(t, files, table, "s")
		testkit.Eventually(t, "the purge is complete", func() bool { return residue() == "" })
		if got := s.rows("select name from t"); got != `{"Ben"}` {
			t.Errorf("the table has %s", got)
		}
	})
	// Closing a descriptor releases the process's locks, so the files are read last.
	for _, suffix := range []string{"", "-wal"} {
		if b, _ := os.ReadFile(filepath.Join(files.Dir, fileName+suffix)); bytes.Contains(b, []byte(secret)) {
			t.Errorf("%s contains the deleted value", fileName+suffix)
		}
	}
}
