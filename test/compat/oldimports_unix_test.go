//go:build unix

package compat

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestPastOfUnrecordedImports has the last release without records import into empty topics, and into others.
func TestPastOfUnrecordedImports(t *testing.T) {
	testkit.Slow(t, "starts an earlier release")
	forEachReleaseThat(t, func(r release) bool { return r.name == "804d742c" }, func(t *testing.T, r release) {
		const dated = `{"specversion":"1.0","source":"s","type":"T","subject":"k","id":"N","time":"1995-01-01T00:00:00Z"}`
		const undated = `{"n": N}`
		inputs := map[string]string{"dated": dated, "undated": undated, "used_dated": dated, "used_undated": undated}
		data := filepath.Join(t.TempDir(), "data")
		old := serve(t, r.binary(t), data)
		db := coveredLog{t, dial(t, old.grpc)}
		db.put("used_dated/a", "used_undated/a", "live/a")
		query := func(topic, at string) (position string, warns bool) {
			q := client.Query{SQL: "select key from events where topic = ?", Params: []any{topic}, At: at}
			result, err := db.Query(t.Context(), q)
			must(t, err)
			return result.Position, slices.Contains(result.WarningCodes, "past_not_covered")
		}
		isInside := map[string]bool{}
		for _, n := range []string{"1", "2"} {
			for topic, line := range inputs {
				command := exec.Command(r.binary(t), "import", "-", "--topic", topic, "--addr", old.grpc)
				if line == undated {
					command.Args = append(command.Args, "--type", "T", "--key-from", "data.n")
				}
				command.Stdin = strings.NewReader(strings.Replace(line, "N", n, 1))
				if output, err := command.CombinedOutput(); err != nil {
					t.Fatalf("cannot import into %s: %v: %s", topic, err, output)
				}
			}
			position, _ := query("live", "")
			isInside["pos:"+position] = n == "1"
			isInside["time:"+time.Now().UTC().Format(time.RFC3339Nano)] = n == "1"
		}
		old.stop(t)

		upgraded := serve(t, current(t), data)
		defer upgraded.stop(t)
		db.Client = dial(t, upgraded.grpc)
		for _, topic := range []string{"dated", "undated", "used_dated", "used_undated", "live"} {
			// An event with its own ID and an earlier time is also what an application writes when it backdates.
			isImport := topic != "live" && topic != "used_dated"
			for at, inside := range isInside {
				if _, warns := query(topic, at); warns != (inside && isImport) {
					t.Errorf("topic %s at %s warns: %t, want %t", topic, at, warns, !warns)
				}
			}
		}
	})
}
