package cli

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/cli/importcmd"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// exportedEvent holds the attributes that a copy must preserve.
type exportedEvent struct {
	ID, Type, Subject string
	Revision          uint64 `json:"gestarevision"`
	Data              json.RawMessage
}

// exportTopic returns the export of a topic and its events.
func exportTopic(t *testing.T, addr, topic string) (text string, events []exportedEvent) {
	t.Helper()
	text = mustRun(t, false, nil, "export", "--topic", topic, "--addr", addr).out
	for line := range strings.Lines(text) {
		var e exportedEvent
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		events = append(events, e)
	}
	return text, events
}

// A copy of a topic with erased, deleted and recreated streams has the same events at the same revisions, even if the
// import is interrupted and repeated.
func TestExportImportRoundTrip(t *testing.T) {
	testkit.Slow(t, "erases streams on a server")
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		for seed := range uint64(2) {
			random := rand.New(rand.NewPCG(seed, 1))
			topic, copied := fmt.Sprint("t", seed), fmt.Sprint("copy", seed)
			for round := range 3 {
				var lines strings.Builder
				for i := range 12 {
					fmt.Fprintf(&lines, `{"specversion":"1.0","id":"%d-%d","source":"s","type":"T","subject":"k%d","data":%d}`+"\n", round, i, i%(4+round), random.IntN(3))
				}
				key := fmt.Sprint("k", random.IntN(4))
				mustRun(t, false, strings.NewReader(lines.String()), "import", "-", "--topic", topic, "--addr", addr)
				mustRun(t, false, nil, "erase", topic+"/"+key, "--yes", "--addr", addr)
			}
			text, want := exportTopic(t, addr, topic)
			lines := slices.Collect(strings.Lines(text))
			for _, n := range []int{random.IntN(len(lines)), len(lines), len(lines)} {
				o := mustRun(t, false, strings.NewReader(strings.Join(lines[:n], "")), "import", "-", "--topic", copied, "--addr", addr)
				if strings.Contains(o.err, "warning") {
					t.Errorf("seed %d: %s", seed, o.err)
				}
			}
			if _, got := exportTopic(t, addr, copied); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("seed %d:\ngot  %v\nwant %v", seed, got, want)
			}
		}
	})
}

func TestImportReportsRenumberedEvents(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		load := func(revisions ...int) string {
			var lines strings.Builder
			for _, r := range revisions {
				fmt.Fprintf(&lines, `{"specversion":"1.0","id":"%d","source":"s","type":"T","subject":"k","gestarevision":%d}`+"\n", r, r)
			}
			return mustRun(t, false, strings.NewReader(lines.String()), "import", "-", "--topic", "t", "--addr", addr).err
		}
		if got := load(3, 5, 6); !strings.Contains(got, "2 events got a different revision than in the export, starting with line 2, whose revision 5 became 4") {
			t.Errorf("a gap within a stream: %s", got)
		}
		if got := load(9); !strings.Contains(got, "whose revision 9 became 6") {
			t.Errorf("a stream that has events: %s", got)
		}
	})
}

// However a file without IDs is corrected, extended and reordered, its lines are stored exactly once.
func TestEditedFileIsNotImportedTwice(t *testing.T) {
	testkit.Slow(t, "runs many imports")
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		for seed := range uint64(2) {
			random := rand.New(rand.NewPCG(seed, 2))
			topic, header, row, broken := fmt.Sprint("t", seed), "", `{"k":"k%d","n":%d}`, `{"k":,}`
			if seed%2 == 1 {
				header, row, broken = "k,n\n", "k%d,%d", "k1,2,3"
			}
			var lines []string
			want := map[string]int{}
			newLine := func() string { // often identical to another
				key, n := random.IntN(2), random.IntN(8)
				want[fmt.Sprintf(`{"k":"k%d","n":%d}`, key, n)]++
				return fmt.Sprintf(row, key, n)
			}
			for range 2*importcmd.MaxCachedStreamEvents + 50 {
				lines = append(lines, newLine())
			}
			for round := range 3 {
				if i := slices.Index(lines, broken); i >= 0 {
					lines[i] = newLine()
				}
				lines = slices.Insert(lines, random.IntN(len(lines)), broken, newLine())
				i, j := random.IntN(len(lines)), random.IntN(len(lines))
				lines[i], lines[j] = lines[j], lines[i]
				for _, action := range []string{"stop", "skip"} {
					o := runCommand(t, false, strings.NewReader(header+strings.Join(lines, "\n")), "import", "-", "--topic", topic, "--type", "T", "--key-from", "data.k",
						"--on-error", "skip", "--on-duplicate", action, "--addr", addr)
					if stops := action == "stop" && round > 0; o.code != 0 && !(stops && strings.Contains(o.err, "pass --on-duplicate skip")) {
						t.Fatalf("seed %d, round %d, %s: %s", seed, round, action, o.err)
					}
				}
				got := map[string]int{}
				_, events := exportTopic(t, addr, topic)
				for _, e := range events {
					got[string(e.Data)]++
				}
				if !maps.Equal(got, want) {
					t.Fatalf("seed %d, round %d:\ngot  %v\nwant %v", seed, round, got, want)
				}
			}
		}
	})
}

// The server stores these lines as Protobuf, so they must be compared in that form.
func TestEditedFileIsNotImportedTwiceAsProtobuf(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		mustRun(t, false, strings.NewReader(`{kind: schema, name: s, topic: t, type: T, mode: enforce, versions: {0: {message: M,
  proto: 'syntax = "proto3"; message M { string k = 1; int64 n = 2; bool unset = 3; }'}}}`), "apply", "-", "--addr", addr)
		load := func(numbers ...int) string {
			var lines strings.Builder
			for _, n := range numbers {
				fmt.Fprintf(&lines, `{"n":%d,"k":"a"}`+"\n", n)
			}
			return mustRun(t, false, strings.NewReader(lines.String()), "import", "-", "--topic", "t", "--type", "T", "--key-from", "data.k",
				"--on-duplicate", "skip", "--addr", addr).err
		}
		load(1, 2, 3)
		if got := load(1, 9, 2, 3, 1); !strings.Contains(got, "2 events imported, 3 already present") {
			t.Error(got)
		}
	})
}

// An import resumes after the events of an earlier release, whose generated IDs this test spells out.
func TestImportResumesAfterEarlierRelease(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		const line = `{"k":"a"}`
		hash := sha256.Sum256([]byte(line + "\n"))
		mustRun(t, false, nil, "append", "t/a", "T", line, "--id", fmt.Sprintf("line-1-%x", hash[:16]), "--addr", addr)
		o := mustRun(t, false, strings.NewReader(line+"\n"+line), "import", "-", "--topic", "t", "--type", "T", "--key-from", "data.k", "--addr", addr)
		if !strings.Contains(o.err, "1 event imported, 1 already present") {
			t.Error(o.err)
		}
	})
}

func TestCompressedTableFromPipe(t *testing.T) {
	var table bytes.Buffer
	z := gzip.NewWriter(&table)
	_, err := z.Write([]byte("id\tn\na\t1\n"))
	if err := errors.Join(err, z.Close()); err != nil {
		t.Fatal(err)
	}
	o := mustRun(t, false, &table, "import", "-", "--topic", "t", "--key-from", "data.id", "--preview", "-o", "json")
	if !strings.Contains(o.out, `{"line":2,"key":"a","type":"","data":{"id":"a","n":1}}`) {
		t.Error(o.out)
	}
}
