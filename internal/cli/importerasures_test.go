package cli

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// importCSV imports a table into topic t, and checks the exit code and the messages.
func importCSV(t *testing.T, addr, table, flags string, code int, messages ...string) {
	t.Helper()
	args := append([]string{"import", "-", "--topic", "t", "--type", "T", "--key-from", "data.id", "--addr", addr}, strings.Fields(flags)...)
	o := runCommand(t, false, strings.NewReader(table), args...)
	if o.code != code {
		t.Fatalf("%q %s: exit code %d, want %d: %s", table, flags, o.code, code, o.err)
	}
	for _, message := range messages {
		if !strings.Contains(o.err, message) {
			t.Errorf("%q %s: got %s, want %q", table, flags, o.err, message)
		}
	}
}

// eraseStreams erases streams and waits until their events are unreadable.
func eraseStreams(t *testing.T, addr string, streams ...string) {
	t.Helper()
	mustRun(t, false, nil, append([]string{"erase", "--yes", "--addr", addr}, streams...)...)
	receipts := append([]string{"erasures", "-o", "json", "--addr", addr}, streams...)
	testkit.Eventually(t, "the erased events are unreadable", func() bool {
		return !strings.Contains(mustRun(t, false, nil, receipts...).out, `"state":"requested"`)
	})
}

func TestImportDoesNotRestoreErasedStream(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		importCSV(t, addr, "id,name\nc1,Ann\nc2,Bob\n", "", 0)
		eraseStreams(t, addr, "t/c1")
		const edited = "id,name\nc0,Zed\nc1,Ann\nc1,Anna\nc2,Bob\n"
		importCSV(t, addr, edited, "", 5, "line 3 of", "t/c1 was erased", "--on-duplicate skip")
		importCSV(t, addr, edited, "--on-duplicate skip", 0, "skipped 2 lines for erased or deleted streams")
		if text, _ := exportTopic(t, addr, "t"); strings.Contains(text, `"name":"Ann`) || !strings.Contains(text, "Zed") {
			t.Errorf("the topic has %s", text)
		}
		importCSV(t, addr, "id,name\nc1,Cy\n", "--on-duplicate import", 0, "1 event imported")
		importCSV(t, addr, "id,name\nc1,Cy\nc1,Di\n", "", 0, "1 event imported, 1 already present")
	})
}

func TestImportWarnsAboutEventsErasedInTheSource(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		copyTo := func(topic string, wantWarning bool) {
			t.Helper()
			text, _ := exportTopic(t, addr, "t")
			got := mustRun(t, false, strings.NewReader(text), "import", "-", "--topic", topic, "--addr", addr).err
			if strings.Contains(got, topic+"/c1 was erased") != wantWarning || strings.Contains(got, "gesta erase") != wantWarning {
				t.Errorf("%s: got %s, want a warning: %v", topic, got, wantWarning)
			}
		}
		importCSV(t, addr, "id,name\nc1,Ann\nc2,Bob\n", "", 0)
		copyTo("old", false)
		copyTo("erased-first", false)
		eraseStreams(t, addr, "t/c1", "erased-first/c1")
		copyTo("new", false)
		copyTo("erased-first", false)
		copyTo("old", true)
		copyTo("old", true)
		eraseStreams(t, addr, "old/c1")
		copyTo("old", false)
	})
}
