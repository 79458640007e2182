//go:build unix

package starter

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// root is the checkout.
var root, _ = filepath.Abs("../..") // fails only if the working directory was removed

// A project is the output of gesta init.
type project struct {
	t          *testing.T
	dir        string
	env        []string // of every command; a later entry overrides an earlier one
	devCommand string   // the last command that init has printed
}

// newProject runs "gesta init LANGUAGE --from SOURCE".
func newProject(t *testing.T, language, source string) *project {
	t.Helper()
	testkit.Slow(t, "installs a project's dependencies")
	dir := filepath.Join(t.TempDir(), "box office")
	out, err := exec.Command(testbin.Gesta(t), "init", language, dir, "--from", source).CombinedOutput()
	if err != nil {
		t.Fatalf("gesta init: %v\n%s", err, out)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	p := &project{t: t, dir: dir, devCommand: strings.TrimSpace(lines[len(lines)-1])}
	p.env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GESTA_") })
	if !strings.Contains(p.read("README.md"), "\n"+p.devCommand+"\n") {
		t.Errorf("README.md lacks the command that init has printed: %s", p.devCommand)
	}
	return p
}

// buildPackages returns a directory with the wheels and the npm packages, as "make packages" builds them.
func buildPackages(t *testing.T) string {
	t.Helper()
	testkit.Slow(t, "builds the packages")
	testbin.Need(t, "python3", "node", "npm")
	dir := filepath.Join(t.TempDir(), "my packages")
	out, err := exec.Command(filepath.Join(root, "tools", "sdk"), "local", dir, testbin.Gesta(t)).CombinedOutput()
	if err != nil {
		t.Fatalf("cannot build the packages: %v\n%s", err, out)
	}
	return dir
}

// addToPath puts a directory at the start of the project's PATH.
func (p *project) addToPath(dir string) {
	path := ""
	for _, v := range p.env {
		if value, ok := strings.CutPrefix(v, "PATH="); ok {
			path = value
		}
	}
	p.env = append(p.env, "PATH="+dir+":"+path)
}

// command returns a shell command that runs in the project's directory.
func (p *project) command(script string, env ...string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir, cmd.Env = p.dir, slices.Concat(p.env, env)
	return cmd
}

// run returns the output of a shell command that must succeed.
func (p *project) run(script string, env ...string) string {
	p.t.Helper()
	out, err := p.command(script, env...).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func (p *project) read(name string) string {
	p.t.Helper()
	return readFile(p.t, filepath.Join(p.dir, name))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// edit replaces every occurrence of old in a file, which must have at least one.
func (p *project) edit(name, old, replacement string) {
	p.t.Helper()
	text := p.read(name)
	if !strings.Contains(text, old) {
		p.t.Fatalf("%s does not contain %q", name, old)
	}
	if err := os.WriteFile(filepath.Join(p.dir, name), []byte(strings.ReplaceAll(text, old, replacement)), 0o644); err != nil {
		p.t.Fatal(err)
	}
}
