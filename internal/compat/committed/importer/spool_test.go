package importer

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed"
)

// FuzzSpool checks that every accepted request can be merged, and that corruption of its record is detected.
func FuzzSpool(f *testing.F) {
	f.Add([]byte(`{"entities":[{"op":"upsert","key":"YQ==","type":{"id":"t","version":1},"data":2,"generation":1},
		{"op":"refresh","type":{"id":"t"},"generation":2}]}`), uint16(5))
	f.Fuzz(func(t *testing.T, body []byte, corruptAt uint16) {
		path := filepath.Join(t.TempDir(), "spool")
		s, _, err := openSpool(path, "t", 0)
		if err != nil {
			t.Fatal(err)
		}
		defer s.file.Close()
		if receive(s, "8", body) != nil {
			return
		}
		commits := 0
		err = newMerger(map[string]*spool{"w": s}, nil, nil, true).readTo(8, func(committed.ImportedCommit) error {
			commits++
			return nil
		})
		if commits != 1 && errs.CodeOf(err) != errs.Invalid { // a key may not be text
			t.Fatalf("merged %d commits: %v", commits, err)
		}
		stored, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		stored[int(corruptAt)%len(stored)] ^= 1
		if _, err := readRecord(bytes.NewReader(stored)); err != errBadRecord {
			t.Errorf("reading a corrupt record returned %v", err)
		}
	})
}
