package cli

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

// TestImportCopiesRecreatedStreams exports a stream that was deleted and recreated. It imports the file in one run, a
// second time, and after an earlier import that ended at the deletion.
func TestImportCopiesRecreatedStreams(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		event := func(id, kind string) string {
			return `{"specversion":"1.0","id":"` + id + `","source":"/s","type":"` + kind + `","subject":"k"}` + "\n"
		}
		read := func(topic string) string {
			return mustRun(t, false, nil, "export", "--topic", topic, "--addr", addr).out
		}
		load := func(topic, file, counts string) {
			t.Helper()
			o := mustRun(t, false, strings.NewReader(file), "import", "-", "--topic", topic, "--addr", addr)
			if !strings.Contains(o.err, counts) {
				t.Errorf("%s: %s, want %s", topic, o.err, counts)
			}
		}
		first := event("1", "A") + event("2", "gesta.deleted")
		lives := first + event("3", "A") + event("4", "A") + event("5", "gesta.deleted") + event("6", "A")
		load("from", lives, "6 events imported")
		whole := read("from")
		load("copy", whole, "6 events imported")
		load("copy", whole, "0 events imported, 6 already present")
		load("broken-off", first, "2 events imported")
		load("broken-off", whole, "4 events imported, 2 already present")
		for _, topic := range []string{"copy", "broken-off"} {
			if got := read(topic); strings.Count(got, "\n") != 6 || !strings.Contains(got, `"id":"6"`) {
				t.Errorf("%s has %s", topic, got)
			}
		}

		// A stream that was deleted in the copy afterward stays deleted, even if the file has more events from before that.
		mustRun(t, false, nil, "append", "copy/k", "gesta.deleted", "--addr", addr)
		late := runCommand(t, false, strings.NewReader(whole+event("7", "A")), "import", "-", "--topic", "copy", "--addr", addr)
		if late.code != 6 || !strings.Contains(late.err, "line 7 of") {
			t.Errorf("an event for a deleted stream: exit code %d, %s", late.code, late.err)
		}
		if plain := runCommand(t, false, nil, "append", "copy/k", "A", "--addr", addr); plain.code != 6 {
			t.Errorf("a plain append: exit code %d, %s", plain.code, plain.err)
		}
	})
}
