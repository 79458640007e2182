package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	metricRow   = regexp.MustCompile("(?m)^\\| `(gesta_\\w+)` \\| (\\w+) \\| \\w+ \\| ([\\w, ]*)\\|")
	metricKind  = regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`)
	metricValue = regexp.MustCompile(`(?m)^(\w+?)(_bucket|_sum|_count)?(?:\{(.*)\})? \S+$`)
	metricLabel = regexp.MustCompile(`(\w+)="`)
)

// describedMetrics returns the metrics on the reference page, which is generated from the code.
func describedMetrics(t *testing.T, source string) any {
	page, err := os.ReadFile(filepath.Join(source, "docs/reference/metrics.md"))
	must(t, err)
	all := map[string]any{}
	for _, row := range metricRow.FindAllStringSubmatch(string(page), -1) {
		labels := map[string]any{}
		for _, name := range strings.FieldsFunc(row[3], func(r rune) bool { return r == ',' || r == ' ' }) {
			labels[name] = true
		}
		all[row[1]] = map[string]any{"kind": row[2], "labels": labels}
	}
	return all
}

// parseMetrics returns the metrics in a scrape, with their types and labels.
func parseMetrics(text string) any {
	all := map[string]any{}
	for _, m := range metricKind.FindAllStringSubmatch(text, -1) {
		if strings.HasPrefix(m[1], "gesta_") {
			all[m[1]] = map[string]any{"kind": m[2], "labels": map[string]any{}}
		}
	}
	for _, m := range metricValue.FindAllStringSubmatch(text, -1) {
		known := object(all[m[1]])
		if known == nil {
			known = object(all[m[1]+m[2]])
		}
		for _, label := range metricLabel.FindAllStringSubmatch(m[3], -1) {
			if known != nil {
				object(known["labels"])[label[1]] = true
			}
		}
	}
	return all
}
