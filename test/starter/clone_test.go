//go:build unix

package starter

import (
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/test/testbin"
)

// installFromClone runs the README's commands that precede testCommand. These projects contain no server, so it also
// puts gesta in PATH.
func (p *project) installFromClone(testCommand string) {
	p.t.Helper()
	p.addToPath(filepath.Dir(testbin.Gesta(p.t)))
	_, commands, _ := strings.Cut(p.read("README.md"), "```sh\n")
	install, _, found := strings.Cut(commands, "\n"+testCommand+"\n")
	if !found {
		p.t.Fatalf("README.md lacks the command %s", testCommand)
	}
	p.run("set -e\n" + install)
}
