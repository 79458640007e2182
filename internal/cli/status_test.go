package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestStatusIncludesPreallocatedSpace(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		// The node has two files for segments of 16 MiB, each with a reserve of a sixteenth.
		table := regexp.MustCompile(`(?s)\nreserved +34\.0 MiB, preallocated.* on disk\n.* 34\.\d MiB\n$`)
		var out string
		if !testkit.Poll(func() bool {
			out = mustRun(t, false, nil, "status", "--addr", addr).out
			return table.MatchString(out)
		}) {
			t.Errorf("expected 34 MiB on disk and preallocated:\n%s", out)
		}
		if o := mustRun(t, false, nil, "status", "-o", "json", "--addr", addr); strings.Contains(strings.ToLower(o.out), "preallocated") {
			t.Errorf("the JSON output has changed: %s", o.out)
		}
	})
}
