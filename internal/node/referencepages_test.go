package node

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/reference from the code")

func TestReferencePages(t *testing.T) {
	for name, make := range pages {
		path := filepath.Join("..", "..", "docs", "reference", name)
		want := make()
		if *update {
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != want {
			t.Errorf("docs/reference/%s is out of date; run go generate ./internal/node", name)
		}
	}
}

// The reference page lists exactly the metrics that /metrics exports. test/integration checks the per-peer metrics.
func TestMetricsPageIsComplete(t *testing.T) {
	n := start(t, testConfig(t, t.TempDir()))
	if shown, documented := exportedMetrics(t, n), documentedMetrics(n); !slices.Equal(shown, documented) {
		t.Errorf("shown %v\ndescribed %v", shown, documented)
	}
}

func exportedMetrics(t *testing.T, n *Node) (shown []string) {
	t.Helper()
	families, err := n.metrics.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if name := f.GetName(); strings.HasPrefix(name, "gesta_") {
			shown = append(shown, name)
		}
	}
	return shown
}

// documentedMetrics returns the metrics on the reference page, except those per peer and per backup.
func documentedMetrics(n *Node) (documented []string) {
	for _, d := range n.metrics.docs {
		perPeer := slices.Contains(d.Labels, "node") && strings.Contains(d.Name, "_total") || slices.Contains(d.Labels, "node") && slices.Contains(d.Labels, "shard")
		if !perPeer && !slices.Contains(d.Labels, "backup") {
			documented = append(documented, d.Name)
		}
	}
	slices.Sort(documented)
	return documented
}
