package initcmd

import (
	"encoding/json"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/examples/starter"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// generate runs the command in a binary whose build recorded the given source, and returns the project's directory.
func generate(t *testing.T, language, recorded string) (string, error) {
	t.Helper()
	c := InitCmd{Language: language, Dir: t.TempDir()}
	return c.Dir, c.Run(&command.App{Env: command.Env{Err: io.Discard, SDKSource: recorded}})
}

// generatedFile returns the text of one file of a new project.
func generatedFile(t *testing.T, language, recorded, name string) string {
	t.Helper()
	dir, err := generate(t, language, recorded)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// directoryWith returns a new directory with these empty files.
func directoryWith(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		if err := createFile(filepath.Join(dir, name), ""); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestGitURLs(t *testing.T) {
	for _, c := range []struct{ from, pip, npm string }{
		{"https://example.com/gesta", "git+https://example.com/gesta", "git+https://example.com/gesta"},
		{"git+https://example.com/gesta.git#v1", "git+https://example.com/gesta.git@v1", "git+https://example.com/gesta.git#v1"},
		{"git+ssh://git@example.com/gesta@fix/a", "git+ssh://git@example.com/gesta@fix/a", "git+ssh://git@example.com/gesta#fix/a"},
		{"git@example.com:team/gesta.git#v1", "git+ssh://git@example.com/team/gesta.git@v1", "git+ssh://git@example.com/team/gesta.git#v1"},
		{"https://ann:token@example.com/gesta", "git+https://example.com/gesta", "git+https://example.com/gesta"},
		{"file:///my gesta", "git+file://localhost/my%20gesta", "git+file:///my%20gesta"},
	} {
		want := "\ngestadb @ " + c.pip + "#subdirectory=sdk/python\ngestadb-server @ " + c.pip + "#subdirectory=deploy/pypi\n"
		if got := generatedFile(t, "python", c.from, "requirements.txt"); !strings.Contains(got, want) {
			t.Errorf("%s: requirements.txt lacks %q:\n%s", c.from, want, got)
		}
		if got := generatedFile(t, "typescript", c.from, "package.json"); !strings.Contains(got, `"gestadb": "`+c.npm+`"`) {
			t.Errorf("%s: package.json lacks %s:\n%s", c.from, c.npm, got)
		}
	}
}

// releaseWheels are the server's wheels in a release.
var releaseWheels = map[string]string{
	"linux/amd64":   "gestadb_server-1.2.3-py3-none-manylinux2014_x86_64.musllinux_1_1_x86_64.whl",
	"linux/arm64":   "gestadb_server-1.2.3-py3-none-manylinux2014_aarch64.musllinux_1_1_aarch64.whl",
	"darwin/amd64":  "gestadb_server-1.2.3-py3-none-macosx_12_0_x86_64.whl",
	"darwin/arm64":  "gestadb_server-1.2.3-py3-none-macosx_12_0_arm64.whl",
	"windows/amd64": "gestadb_server-1.2.3-py3-none-win_amd64.whl",
}

func TestPythonUsesTheWheelOfThisPlatform(t *testing.T) {
	files := []string{"gestadb-1.2.3-py3-none-any.whl"}
	for _, wheel := range releaseWheels {
		files = append(files, wheel)
	}
	got := generatedFile(t, "python", directoryWith(t, files...), "requirements.txt")
	for _, want := range []string{files[0], releaseWheels[runtime.GOOS+"/"+runtime.GOARCH]} {
		if !strings.Contains(got, "/"+want+"\n") {
			t.Errorf("requirements.txt lacks %s:\n%s", want, got)
		}
	}

	_, err := generate(t, "python", directoryWith(t, append(files, "gestadb-1.2.4-py3-none-any.whl")...))
	if errs.CodeOf(err) != errs.Invalid {
		t.Errorf("with two versions of the SDK, got %v, want invalid", err)
	}
}

func TestTypeScriptNamesTheFileOfEveryPackage(t *testing.T) {
	files := map[string]string{
		"gestadb":                   "gestadb-1.2.3.tgz",
		"@gestadb/server":           "gestadb-server-1.2.3.tgz",
		"@gestadb/server-linux-x64": "gestadb-server-linux-x64-1.2.3.tgz",
		"@gestadb/server-win32-x64": "gestadb-server-win32-x64-1.2.3.tgz",
	}
	names := []string{"gesta-1.2.3.tgz"} // the Helm chart
	for _, file := range files {
		names = append(names, file)
	}
	packages := directoryWith(t, names...)
	var got struct{ Dependencies, DevDependencies, OptionalDependencies map[string]string }
	if err := json.Unmarshal([]byte(generatedFile(t, "typescript", packages, "package.json")), &got); err != nil {
		t.Fatal(err)
	}
	for name, file := range files {
		spec := got.Dependencies[name] + got.DevDependencies[name] + got.OptionalDependencies[name]
		if want := "file:" + filepath.ToSlash(filepath.Join(packages, file)); spec != want {
			t.Errorf("%s is %q, want %q", name, spec, want)
		}
	}
}

func TestPackagesInACloneServeJavaAndGo(t *testing.T) {
	clone := directoryWith(t, "cmd/gesta/main.go", "dist/local/gestadb-1.2.3.tgz")
	from, err := parseSource(filepath.Join(clone, "dist", "local"))
	if err != nil {
		t.Fatal(err)
	}
	if got, _, err := from.localClone("Go"); got != clone {
		t.Errorf("got %q, %v; want %s", got, err, clone)
	}
}

// TestTemplates checks what all templates have in common.
func TestTemplates(t *testing.T) {
	entries, err := starter.Templates.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		dir, err := generate(t, entry.Name(), "https://example.com/gesta")
		if err != nil {
			t.Fatal(err)
		}
		project, lines := os.DirFS(dir), map[string]int{}
		err = fs.WalkDir(project, ".", func(name string, file fs.DirEntry, err error) error {
			if err != nil || file.IsDir() {
				return err
			}
			text, err := fs.ReadFile(project, name)
			if strings.Contains(string(text), "{{gesta}}") || strings.Contains(string(text), "{{install}}") {
				t.Errorf("%s: %s still has a placeholder", entry.Name(), name)
			}
			lines[name] = strings.Count(string(text), "\n")
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{".gitignore", "README.md", "AGENTS.md"} {
			if lines[name] == 0 {
				t.Errorf("%s: there is no %s", entry.Name(), name)
			}
		}
		if lines["AGENTS.md"] > 40 {
			t.Errorf("%s: AGENTS.md has %d lines, want at most 40", entry.Name(), lines["AGENTS.md"])
		}
	}
}

func TestCommandsPutGestaInPath(t *testing.T) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", t.TempDir())
	for _, language := range []string{"java", "go"} {
		project, err := languages[language](source{clone: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		if first := project.commands[0]; !strings.Contains(first, "PATH=") || !strings.Contains(first, filepath.Dir(binary)) {
			t.Errorf("%s: the first command is %q, want one that adds the directory of %s to PATH", language, first, binary)
		}
	}
}
