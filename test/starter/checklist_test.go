//go:build unix

package starter

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// checklistBlock matches a block of commands, and the block of expected output that may follow it.
var checklistBlock = regexp.MustCompile("(?s)\n```sh\n(.*?\n)```\n(?:\n```text\n(.*?)\n```\n)?")

// followChecklist runs the production checklist's commands for one machine, in a single shell. Each command must
// succeed. A block must print the text that follows it on the page, up to any ellipsis.
func (p *project) followChecklist() {
	p.t.Helper()
	testbin.Need(p.t, "bash", "curl", "openssl")
	page := readFile(p.t, root+"/docs/operations/production-checklist.md")
	trial, _, found := strings.Cut(page, "\n## Move to your servers\n")
	blocks := checklistBlock.FindAllStringSubmatch(p.withFreePorts(trial), -1)
	if !found || len(blocks) < 10 {
		p.t.Fatalf("found %d blocks of commands before the section on servers; want at least 10", len(blocks))
	}

	marker := func(i int) string { return fmt.Sprintf("end of block %d.", i) }
	var script strings.Builder
	for i, block := range blocks {
		fmt.Fprintf(&script, "%secho %s\n", block[1], marker(i))
	}
	if err := os.WriteFile(filepath.Join(p.dir, "checklist.sh"), []byte(script.String()), 0o644); err != nil {
		p.t.Fatal(err)
	}
	shell := p.start("bash -e checklist.sh")

	seen := 0 // the length of the earlier blocks' output
	for i, block := range blocks {
		commands, shown := block[1], block[2]
		testkit.PollFor(testkit.StartTimeout, func() bool { return shell.hasExited() || strings.Contains(shell.output(), marker(i)) })
		got, _, finished := strings.Cut(shell.output()[seen:], marker(i))
		if !finished {
			p.t.Fatalf("these commands failed or did not finish:\n%s%s", commands, p.checklistLogs())
		}
		seen += len(got)
		if want, _, _ := strings.Cut(shown, "…"); !strings.Contains(got, want) {
			p.t.Errorf("%sprinted:\n%s\nwant:\n%s", commands, got, shown)
		}
	}
	testkit.Eventually(p.t, "the end of the checklist's processes", func() bool { return len(shell.survivors()) == 0 })
}

// withFreePorts replaces the ports of the checklist's four nodes and its applications.
func (p *project) withFreePorts(text string) string {
	const nodes = 4
	var pairs []string
	for _, documented := range []int{7070, 7080, 7090, 8000} {
		first := testkit.FreePorts(p.t, nodes)
		for i := range nodes {
			pairs = append(pairs, strconv.Itoa(documented+i), strconv.Itoa(first+i))
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// checklistLogs returns the tails of the logs of the nodes and the application.
func (p *project) checklistLogs() string {
	var all strings.Builder
	names, _ := filepath.Glob(filepath.Join(p.dir, "production", "*.log")) // the pattern is valid
	for _, name := range names {
		text := readFile(p.t, name)
		fmt.Fprintf(&all, "\n%s ends with\n%s", filepath.Base(name), text[max(0, len(text)-2000):])
	}
	return all.String()
}
