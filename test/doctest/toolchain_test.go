//go:build unix

package doctest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	gobuild "go/build"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// basePrograms are the programs expected on a machine without Go or a compiler.
var basePrograms = strings.Fields("sh make git curl tar gzip sha256sum uname mkdir mktemp rm mv cp cut grep head dirname cat env awk ls sed test")

// bareMachine simulates a machine without Go. It has Gesta's source and a local server that offers a Go archive.
type bareMachine struct {
	t       *testing.T
	dir     string // the source directory
	path    string // the only directory in PATH
	archive atomic.Pointer[[]byte]
	fetched atomic.Int64
	from    string
}

func newBareMachine(t *testing.T, source func(name string) bool) *bareMachine {
	t.Helper()
	f := &bareMachine{t: t, dir: t.TempDir(), path: t.TempDir()}
	for _, name := range basePrograms {
		if at, err := exec.LookPath(name); err != nil {
			t.Skipf("there is no %s here", name)
		} else if err := os.Symlink(at, filepath.Join(f.path, name)); err != nil {
			t.Fatal(err)
		}
	}
	list := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	list.Dir = root
	names, err := list.Output()
	if err != nil {
		t.Skipf("the source is not a Git checkout: %v", err)
	}
	for name := range strings.SplitSeq(string(names), "\x00") {
		if text, err := os.ReadFile(filepath.Join(root, name)); err == nil && name != "" && source(name) {
			f.write(filepath.Join(f.dir, name), text)
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.fetched.Add(1); filepath.Base(r.URL.Path) == f.archiveName() {
			_, _ = w.Write(*f.archive.Load())
		} else {
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	f.from = server.URL + "/dl"
	return f
}

func (f *bareMachine) write(name string, text []byte) {
	f.t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		f.t.Fatal(err)
	}
	if err := os.WriteFile(name, text, 0o755); err != nil {
		f.t.Fatal(err)
	}
}

var archiveVersion = regexp.MustCompile(`(?m)^version=(.+)$`)

func (f *bareMachine) archiveName() string {
	return fmt.Sprintf("go%s.%s-%s.tar.gz", archiveVersion.FindStringSubmatch(readFile(f.t, "tools/golang"))[1], runtime.GOOS, runtime.GOARCH)
}

// publish serves the archive and records its checksum as the official one.
func (f *bareMachine) publish(archive []byte) {
	f.archive.Store(&archive)
	f.write(filepath.Join(f.dir, "tools/golang.sums"), fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(archive), f.archiveName()))
}

// run runs a command on the machine and returns its combined output.
func (f *bareMachine) run(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = f.dir
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "PATH=") && !strings.HasPrefix(v, "MAKE") && !strings.HasPrefix(v, "GOROOT=") {
			cmd.Env = append(cmd.Env, v)
		}
	}
	cmd.Env = append(cmd.Env, "PATH="+f.path, "GO_ARCHIVES="+f.from)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// tarball returns a tar.gz archive of the files. It skips compression for speed.
func tarball(t *testing.T, files func(add func(name string, text []byte))) []byte {
	t.Helper()
	var b bytes.Buffer
	compressed, err := gzip.NewWriterLevel(&b, gzip.NoCompression)
	if err != nil {
		t.Fatal(err)
	}
	archive := tar.NewWriter(compressed)
	files(func(name string, text []byte) {
		err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(text))})
		if err == nil {
			_, err = archive.Write(text)
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	if err := compressed.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// goArchive packs the current Go toolchain like the official archive, omitting files that a build does not need.
func goArchive(t *testing.T) []byte {
	t.Helper()
	out, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	from := strings.TrimSpace(string(out))
	return tarball(t, func(add func(string, []byte)) {
		for _, part := range []string{"VERSION", "go.env", "bin", "pkg", "src"} {
			real, err := filepath.EvalSymlinks(filepath.Join(from, part))
			if err != nil {
				t.Fatal(err)
			}
			err = filepath.WalkDir(real, func(path string, d fs.DirEntry, err error) error {
				switch {
				case err != nil:
					return err
				case d.IsDir() && (d.Name() == "testdata" || path == filepath.Join(real, "cmd")):
					return filepath.SkipDir
				case d.IsDir() || strings.HasSuffix(path, "_test.go"):
					return nil
				}
				text, err := os.ReadFile(path)
				add("go/"+part+strings.TrimPrefix(path, real), text)
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestBuildsWithoutGo checks that the README's commands work on a machine without Go.
func TestBuildsWithoutGo(t *testing.T) {
	testkit.Slow(t, "builds the binary with a downloaded toolchain")
	tests := regexp.MustCompile(`_test\.go$|(^|/)testdata/|^(docs|deploy|examples|bench|test)/`)
	f := newBareMachine(t, func(name string) bool {
		return !tests.MatchString(name) || strings.HasPrefix(name, "examples/starter/") // the binary embeds these
	})
	f.publish(goArchive(t))
	out, err := f.run("make", "build", "PGO=off")
	if err != nil || !strings.Contains(out, "Go is not installed; downloading "+f.from) {
		t.Fatalf("make build: %v\n%s", err, out)
	}
	if out, err := f.run(filepath.Join(f.dir, "bin", "gesta"), "version"); err != nil || !strings.Contains(out, "go"+f.archiveName()[2:6]) {
		t.Errorf("gesta version: %v\n%s", err, out)
	}
	_, err = f.run(filepath.Join(f.dir, "bin", "gesta"), "init", "python", "project")
	requirements, _ := os.ReadFile(filepath.Join(f.dir, "project", "requirements.txt"))
	if want := f.dir + "/sdk/python"; err != nil || !strings.Contains(string(requirements), want) {
		t.Errorf("gesta init: %v; want a project that requires %s:\n%s", err, want, requirements)
	}
	if out, err := f.run("make", "-n", "test"); err != nil || f.fetched.Load() != 1 {
		t.Errorf("after that Go was fetched %d times, %v\n%s", f.fetched.Load(), err, out)
	}
	if out, err := f.run(filepath.Join(f.dir, "bin/tools/go/bin/go"), "list", "./..."); err != nil || strings.Contains(out, "/bin/") {
		t.Errorf("go list includes the downloaded toolchain, %v:\n%s", err, out)
	}
}

// TestFetchesGoOnlyIfNeeded checks that Go is downloaded only if no suitable version is installed, and that an archive
// with the wrong checksum is never used.
func TestFetchesGoOnlyIfNeeded(t *testing.T) {
	const works, old = "#!/bin/sh\necho github.com/gesta-db/gesta\n", "#!/bin/sh\n[ \"$1\" = version ] && echo go version go1.18.1\nexit 1\n"
	f := newBareMachine(t, func(name string) bool { return name == "Makefile" || strings.HasPrefix(name, "tools/") })
	f.write(filepath.Join(f.path, "go"), []byte(works))
	if out, err := f.run("tools/golang"); err != nil || strings.TrimSpace(out) != f.path || f.fetched.Load() != 0 {
		t.Errorf("with a Go that builds Gesta: %v, fetched %d times\n%s", err, f.fetched.Load(), out)
	}
	f.write(filepath.Join(f.path, "go"), []byte(old))
	archive := tarball(t, func(add func(string, []byte)) { add("go/bin/go", []byte(works)) })
	f.publish(archive)
	altered := append([]byte{}, archive...)
	altered[len(altered)-1]++
	f.archive.Store(&altered)
	out, err := f.run("make", "build")
	if err == nil || !strings.Contains(out, "checksum mismatch") || !strings.Contains(out, "install Go") {
		t.Errorf("with a tampered archive: %v\n%s", err, out)
	}
	if left, _ := filepath.Glob(filepath.Join(f.dir, "bin/tools/*")); len(left) != 0 {
		t.Errorf("a tampered archive left files behind: %v", left)
	}
	f.archive.Store(&archive)
	out, err = f.run("tools/golang")
	if err != nil || !strings.Contains(out, "go1.18.1); downloading") || !strings.HasSuffix(out, "/bin/tools/go/bin:"+f.path+"\n") {
		t.Errorf("with an old Go: %v\n%s", err, out)
	}
}

// fakeGo returns a script that reports a version of Go, and otherwise succeeds.
func fakeGo(version string) []byte { return []byte("#!/bin/sh\necho " + version + "\n") }

// TestReplacesUnsupportedGo checks that the installed Go is used if and only if the most demanding dependency has the
// files for its release.
func TestReplacesUnsupportedGo(t *testing.T) {
	list := exec.Command("go", "list", "-f", "{{.Dir}}", "github.com/cockroachdb/swiss")
	list.Dir = root
	dependency, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	compiler := gobuild.Default
	compiler.ReleaseTags = nil
	for minor := 1; minor <= 30; minor++ {
		release := fmt.Sprint("go1.", minor)
		compiler.ReleaseTags = append(compiler.ReleaseTags, release)
		if minor < 27 {
			continue // go.mod refuses these
		}
		supported, err := compiler.MatchFile(strings.TrimSpace(string(dependency)), "runtime_go1.20.go")
		if err != nil {
			t.Fatal(err)
		}
		f := newBareMachine(t, func(name string) bool { return name == "tools/golang" })
		f.publish(tarball(t, func(add func(string, []byte)) { add("go/bin/go", fakeGo("go1.27.4")) }))
		for _, version := range []string{release + ".1", release + "rc1", "devel " + release + "-1a2b3c"} {
			f.write(filepath.Join(f.path, "go"), fakeGo(version))
			out, err := f.run("tools/golang")
			if replaced := strings.Contains(out, "/bin/tools/go/bin:"); err != nil || replaced == supported {
				t.Errorf("%s is supported: %t, but was replaced: %t (%v)\n%s", version, supported, replaced, err, out)
			}
		}
	}
}
