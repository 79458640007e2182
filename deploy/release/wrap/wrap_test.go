//go:build unix

package wrap

import (
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	root = "../../.."
	host = runtime.GOOS + "/" + runtime.GOARCH
)

// machines describes users' machines as pip and npm see them.
var machines = []struct{ platform, pip, os, cpu, program string }{
	{"linux/amd64", "manylinux_2_17_x86_64", "linux", "x64", "gesta"},
	{"linux/amd64", "musllinux_1_1_x86_64", "linux", "x64", "gesta"},
	{"linux/arm64", "manylinux2014_aarch64", "linux", "arm64", "gesta"},
	{"darwin/amd64", "macosx_13_0_x86_64", "darwin", "x64", "gesta"},
	{"darwin/arm64", "macosx_15_0_arm64", "darwin", "arm64", "gesta"},
	{"windows/amd64", "win_amd64", "win32", "x64", "gesta.exe"},
}

// standIn is the content of a platform's binary. It prints the platform and its arguments.
func standIn(platform string) string {
	return "#!/bin/sh\nprintf '%s\\n' " + platform + " \"$@\"\n"
}

// describe returns the description of packages with stand-ins for the binaries of these platforms.
func describe(t *testing.T, names ...string) Packages {
	t.Helper()
	p := Packages{Root: root, To: t.TempDir(), At: time.Unix(1e9, 0)}
	p.Licenses = []string{root + "/LICENSE", writeFile(t, t.TempDir(), "LICENSES-OF-PARTS", "parts")}
	for _, name := range names {
		p.Binaries = append(p.Binaries, Binary{name, writeFile(t, t.TempDir(), "binary", standIn(name))})
	}
	return p
}

// releasePlatforms returns the platforms that `make release` builds.
func releasePlatforms(t *testing.T) []string {
	t.Helper()
	_, rest, _ := strings.Cut(readFile(t, root+"/Makefile"), "\nPLATFORMS :=")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(line)
}

func write(t *testing.T, p Packages) []string {
	t.Helper()
	names, err := p.Write()
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func version(t *testing.T) string {
	return strings.TrimSpace(readFile(t, root+"/VERSION"))
}

// checkRecord fails unless the file RECORD of each wheel lists exactly its files, with their sizes and hashes.
const checkRecord = `
import base64, csv, glob, hashlib, zipfile
for wheel in map(zipfile.ZipFile, glob.glob("*.whl")):
    (record,) = [name for name in wheel.namelist() if name.endswith("/RECORD")]
    want = [[record, "", ""]]
    for name in set(wheel.namelist()) - {record}:
        digest = base64.urlsafe_b64encode(hashlib.sha256(wheel.read(name)).digest()).decode().rstrip("=")
        want.append([name, "sha256=" + digest, str(len(wheel.read(name)))])
    assert sorted(csv.reader(wheel.read(record).decode().splitlines())) == sorted(want), wheel.filename
`

// TestWheels checks that pip chooses and installs the right wheel for each machine.
func TestWheels(t *testing.T) {
	p := describe(t, releasePlatforms(t)...)
	write(t, p)
	run(t, p.To, "python3", "-c", checkRecord)
	venv := t.TempDir()
	run(t, venv, "python3", "-m", "venv", ".")
	install := []string{"install", "--no-index", "--find-links", p.To, "gestadb-server==" + version(t)}
	for _, m := range machines {
		dir := t.TempDir()
		run(t, dir, venv+"/bin/pip", append(install, "--only-binary=:all:", "--platform", m.pip, "--target", ".")...)
		if got := readFile(t, dir+"/bin/"+m.program); got != standIn(m.platform) {
			t.Errorf("%s got the binary %q, want that of %s", m.pip, got, m.platform)
		}
		checkLicenses(t, dir+"/gestadb_server-"+version(t)+".dist-info/licenses")
	}

	run(t, venv, venv+"/bin/pip", install...)
	if got := run(t, venv, venv+"/bin/gesta"); got != host+"\n" {
		t.Errorf("gesta printed %q, want %s", got, host)
	}
}

// TestNpmPackages checks that npm installs only the right binary from a registry, for each machine.
func TestNpmPackages(t *testing.T) {
	p := describe(t, releasePlatforms(t)...)
	write(t, p)
	registry := serveRegistry(t, p.To)
	for _, m := range machines {
		dir := t.TempDir()
		npmInstall(t, dir, registry, "--os", m.os, "--cpu", m.cpu, launcherName)
		installed, _ := filepath.Glob(dir + "/node_modules/@gestadb/server-*")
		if len(installed) != 1 {
			t.Fatalf("%s got the packages %v, want one", m.platform, installed)
		}
		if got := readFile(t, installed[0]+"/"+m.program); got != standIn(m.platform) {
			t.Errorf("%s got the binary %q", m.platform, got)
		}
		checkLicenses(t, installed[0])
		if m.platform != host {
			continue
		}
		if got, want := run(t, dir, dir+"/node_modules/.bin/gesta", "a b", "--", "$c"), host+"\na b\n--\n$c\n"; got != want {
			t.Errorf("gesta printed %q, want %q", got, want)
		}
	}
}

// TestLocalNpmPackages checks that npm does not look up our names, even if the user omits the binary's file.
func TestLocalNpmPackages(t *testing.T) {
	p := describe(t, host)
	p.Local = true
	write(t, p)
	var lookups atomic.Int32
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lookups.Add(1)
		http.NotFound(w, r)
	}))
	defer registry.Close()
	dir := t.TempDir()
	gesta := dir + "/node_modules/.bin/gesta"

	npmInstall(t, dir, registry.URL, p.To+"/gestadb-server-"+version(t)+".tgz")
	out, err := exec.Command(gesta).CombinedOutput()
	if missing := platforms[host].npmName(); err == nil || !strings.Contains(string(out), missing) {
		t.Errorf("without the binary, got %v and %q, want an error that names %s", err, out, missing)
	}

	files, _ := filepath.Glob(p.To + "/*.tgz")
	npmInstall(t, dir, registry.URL, files...)
	if got := run(t, dir, gesta); got != host+"\n" {
		t.Errorf("gesta printed %q, want %s", got, host)
	}
	if lookups.Load() != 0 {
		t.Errorf("npm sent %d requests to the registry, want none", lookups.Load())
	}
}

func TestUnknownPlatform(t *testing.T) {
	if _, err := describe(t, "plan9/amd64").Write(); err == nil || !strings.Contains(err.Error(), "plan9/amd64") {
		t.Errorf("got %v, want an error that names the platform", err)
	}
}

func TestPackagesAreReproducible(t *testing.T) {
	first, second := describe(t, host), describe(t, host)
	write(t, first)
	for _, name := range write(t, second) {
		if readFile(t, filepath.Join(first.To, name)) != readFile(t, filepath.Join(second.To, name)) {
			t.Errorf("%s differs between two builds", name)
		}
	}
}

// serveRegistry publishes the npm packages in dir in a registry of the test's own, and returns its URL.
func serveRegistry(t *testing.T, dir string) string {
	t.Helper()
	documents := map[string]manifest{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if document, ok := documents[r.URL.Path[1:]]; ok {
			_ = json.NewEncoder(w).Encode(document) // npm reports a broken response
			return
		}
		http.FileServer(http.Dir(dir)).ServeHTTP(w, r)
	}))
	url := "http://" + server.Listener.Addr().String()
	files, _ := filepath.Glob(dir + "/*.tgz")
	for _, file := range files {
		var m manifest
		if err := json.Unmarshal([]byte(run(t, dir, "tar", "-xzOf", file, "package/package.json")), &m); err != nil {
			t.Fatal(err)
		}
		if m["scripts"] != nil {
			t.Errorf("%s has the scripts %v, want none", m["name"], m["scripts"])
		}
		sum := sha512.Sum512([]byte(readFile(t, file)))
		integrity := "sha512-" + base64.StdEncoding.EncodeToString(sum[:])
		m["dist"] = manifest{"tarball": url + "/" + filepath.Base(file), "integrity": integrity}
		documents[m["name"].(string)] = manifest{"name": m["name"], "versions": manifest{version(t): m}}
	}
	server.Start()
	t.Cleanup(server.Close)
	return url
}

// npmInstall installs packages into dir, with an empty cache and no other registry than the given one.
func npmInstall(t *testing.T, dir, registry string, args ...string) {
	t.Helper()
	writeFile(t, dir, "package.json", "{}")
	run(t, dir, "npm", append([]string{
		"install", "--registry", registry, "--@gestadb:registry=" + registry, "--noproxy", "127.0.0.1",
		"--cache", t.TempDir(), "--no-audit", "--no-fund", "--no-update-notifier",
	}, args...)...)
}

func checkLicenses(t *testing.T, dir string) {
	t.Helper()
	if readFile(t, dir+"/LICENSE") != readFile(t, root+"/LICENSE") || readFile(t, dir+"/LICENSES-OF-PARTS") != "parts" {
		t.Errorf("%s has the wrong licenses", dir)
	}
}

// run returns the output of a command that must succeed.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}
