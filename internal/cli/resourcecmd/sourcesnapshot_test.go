package resourcecmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
)

func TestSnapshotProgressListsActiveTablesFirst(t *testing.T) {
	var tables []client.TableSnapshot
	for i := range 500 {
		state := map[bool]string{true: "done", false: "pending"}[i < 300]
		tables = append(tables, client.TableSnapshot{Table: fmt.Sprint("public.t", i), State: state})
	}
	tables[450].State = "reading"
	var out, notes strings.Builder
	a := &command.App{Env: command.Env{Out: &out, Err: &notes}}
	if err := printTableSnapshots(a, command.OutputFlag{}, tables); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) != 3+maxSnapshotLines || !strings.Contains(lines[0], "300 of 500") ||
		!strings.HasPrefix(lines[2], "public.t450 ") || !strings.Contains(notes.String(), "479") {
		t.Errorf("got:\n%s%s", &out, &notes)
	}
	if got := snapshotSummary(tables[len(tables)-300:]); got != "" {
		t.Errorf("got %q for a completed snapshot", got)
	}
}
