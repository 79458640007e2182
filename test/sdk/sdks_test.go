//go:build unix

package sdk

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// root is the repository root.
var root, _ = filepath.Abs("../..") // fails only if the working directory was removed

// sdk is a client library, installed in a project.
type sdk struct {
	name            string
	dir             string // the project
	driver, handler []string
	consumer        []string // see consumerProcess
	search          []string // the example read side, if there is one
}

// TestSDKs installs each package into an empty project outside the checkout, and tests it there.
func TestSDKs(t *testing.T) {
	testkit.Slow(t, "builds and installs the SDKs")
	python, typescript := t.TempDir(), t.TempDir()
	java := t.TempDir()
	var sdks []sdk
	var mu sync.Mutex
	installers := map[string]func(*testing.T) []sdk{
		"python":     func(t *testing.T) []sdk { return installPython(t, python) },
		"typescript": func(t *testing.T) []sdk { return installTypeScript(t, typescript) },
		"java":       func(t *testing.T) []sdk { return installJava(t, java) },
	}
	var installing sync.WaitGroup
	for language, install := range installers {
		installing.Go(func() {
			t.Run("install "+language, func(t *testing.T) {
				installed := install(t)
				mu.Lock()
				defer mu.Unlock()
				sdks = append(sdks, installed...)
			})
		})
	}
	installing.Wait()

	// The Go client runs the same scripts in virtual time, in test/apps/driver.
	t.Run("handler scripts", func(t *testing.T) {
		forEach(t, sdks, func(t *testing.T, s sdk) { playHandlerScripts(t, s.command(s.handler...)) })
	})
	t.Run("client scripts", func(t *testing.T) { forEach(t, sdks, playClientScripts) })
	t.Run("rehearsal", func(t *testing.T) { forEach(t, sdks, oncePerLanguage(testRehearsal)) })
	t.Run("captured columns", func(t *testing.T) { testCapturedColumns(t, sdks) })
	t.Run("python protobuf", func(t *testing.T) {
		for _, s := range sdks {
			if s.name == "python" {
				testPythonProtobuf(t, s)
			}
		}
	})
	t.Run("read sides", func(t *testing.T) {
		forEach(t, sdks, func(t *testing.T, s sdk) {
			if s.search != nil {
				testSearch(t, func() *exec.Cmd { return s.command(s.search...) })
			}
		})
	})
	for _, s := range sdks {
		if s.name == "typescript" {
			t.Run("typescript protobuf", func(t *testing.T) { testTypeScriptProtobuf(t, s) })
		}
		if s.name == "java" {
			t.Run("java", func(t *testing.T) { testJava(t, s, sdks) })
		}
	}

	all := append(slices.Clone(sdks), sdk{
		name:     "go",
		driver:   []string{testbin.Build(t, "test/apps/driver")},
		consumer: []string{testbin.Build(t, "test/apps/consumer")},
	})
	t.Run("proxies", func(t *testing.T) {
		forEach(t, all, func(t *testing.T, s sdk) {
			if s.name != "go" {
				testkit.Long(t, "CI sends the Go client through the proxies")
			}
			testProxies(t, s)
		})
	})
	t.Run("oversized state", func(t *testing.T) { forEach(t, all, oncePerLanguage(testOversizedState)) })
	t.Run("oversized frame", func(t *testing.T) { forEach(t, all, testOversizedFrame) })
	t.Run("consume", func(t *testing.T) { testConsume(t, all) })

	c := startCluster(t)
	t.Run("shows", func(t *testing.T) {
		for _, s := range sdks {
			if test := featureExamples[s.name]; test != nil {
				t.Run(s.name, func(t *testing.T) { test(t, s, c) })
			}
		}
	})
	t.Run("entities on the leader", func(t *testing.T) {
		for _, s := range all {
			t.Run(s.name, func(t *testing.T) { testEntitiesFollowLeader(t, c, s) })
		}
	})
	t.Run("killed leader", func(t *testing.T) { testKilledLeader(t, c, all) })
}

// forEach runs a subtest for each SDK. They mostly wait, so all run at once regardless of -parallel.
func forEach(t *testing.T, sdks []sdk, test func(*testing.T, sdk)) {
	var running sync.WaitGroup
	for _, s := range sdks {
		running.Go(func() { t.Run(s.name, func(t *testing.T) { test(t, s) }) })
	}
	running.Wait()
}

// oncePerLanguage leaves the test of Python's async client to the long tier.
func oncePerLanguage(test func(*testing.T, sdk)) func(*testing.T, sdk) {
	return func(t *testing.T, s sdk) {
		if s.name == "python-async" {
			testkit.Long(t, "CI runs the blocking client")
		}
		test(t, s)
	}
}

func installPython(t *testing.T, dir string) []sdk {
	testbin.InstallSDK(t, "python", dir)
	copyFiles(t, dir, "sdk/python/conformance/*.py", "test/sdk/testdata/shows.py.txt", "test/sdk/testdata/consumer.py.txt")
	python := filepath.Join(dir, ".venv/bin/python")
	blocking := sdk{name: "python", dir: dir, driver: []string{python, "driver.py"}, handler: []string{python, "handler.py"}}
	blocking.search = []string{python, "-B", root + "/examples/python/search.py"}
	run(t, blocking.command(root+"/bin/.sdk/venv/bin/mypy", "--strict", "--python-executable", python, "shows.py"))
	blocking.consumer = []string{python, "consumer.py"}
	async := sdk{name: "python-async", dir: dir, driver: []string{python, "driver.py", "--async"}, handler: []string{python, "handler.py", "--async"}}
	async.consumer = []string{python, "consumer.py", "--async"}
	return []sdk{blocking, async}
}

func installTypeScript(t *testing.T, dir string) []sdk {
	testbin.InstallSDK(t, "typescript", dir)
	sources := copyFiles(t, dir, "sdk/typescript/conformance/*.ts", "test/sdk/testdata/shows.ts.txt", "test/sdk/testdata/protobuf.ts.txt")
	s := sdk{name: "typescript", dir: dir, driver: []string{"node", "driver.js"}, handler: []string{"node", "handler.js"}}
	for _, name := range copyFiles(t, dir+"/example", "examples/typescript/src/account.ts", "examples/typescript/src/search.ts") {
		sources = append(sources, "example/"+name)
	}
	s.search = []string{"node", dir + "/example/search.js"}
	copyFiles(t, dir, "test/sdk/testdata/consumer.mjs.txt")
	s.consumer = []string{"node", "consumer.mjs"}
	tsc := []string{
		dir + "/node_modules/.bin/tsc", "--strict", "--module", "nodenext", "--skipLibCheck", "--types", "node",
		"--rewriteRelativeImportExtensions",
	}
	run(t, s.command(append(tsc, sources...)...))
	return []sdk{s}
}

// copyFiles copies the repository's files that match the patterns to dir, without a suffix .txt. It returns their names.
func copyFiles(t *testing.T, dir string, patterns ...string) (names []string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, file := range files {
			name := strings.TrimSuffix(filepath.Base(file), ".txt")
			text, err := os.ReadFile(file)
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, name), text, 0o644)
			}
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, name)
		}
	}
	return names
}

// command returns a command that runs in the project.
func (s sdk) command(args ...string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = s.dir
	return cmd
}

func withEnv(c *exec.Cmd, env ...string) *exec.Cmd {
	c.Env = append(c.Environ(), env...)
	return c
}

// run runs a command that must succeed.
func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
}

// background starts a command. When the test ends, it calls stop and waits for the process to exit. If mustSucceed is
// true, its exit status must be 0. A process that does not exit is aborted, so that Python logs its stacks.
func background(t *testing.T, cmd *exec.Cmd, mustSucceed bool, stop func()) {
	t.Helper()
	var log strings.Builder
	cmd.Stderr = &log
	if err := withEnv(cmd, "PYTHONFAULTHANDLER=1").Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stop()
		abort := time.AfterFunc(testkit.Timeout, func() { _ = cmd.Process.Signal(syscall.SIGABRT) })
		err := cmd.Wait()
		if !abort.Stop() {
			t.Errorf("%v did not exit within %v", cmd.Args, testkit.Timeout)
		} else if err != nil && mustSucceed {
			t.Errorf("%v: %v", cmd.Args, err)
		}
		if text := log.String(); t.Failed() {
			t.Logf("the end of the log of %v:\n%s", cmd.Args, text[max(0, len(text)-8000):])
		}
	})
}

// terminate returns a function that sends SIGTERM to a started command.
func terminate(cmd *exec.Cmd) func() { return func() { _ = cmd.Process.Signal(syscall.SIGTERM) } }

// startDriver runs the SDK's driver until the test ends.
func (s sdk) startDriver(t *testing.T) *conformance.Driver {
	t.Helper()
	cmd := s.command(s.driver...)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	background(t, cmd, true, func() { in.Close() })
	d := conformance.NewDriver(in, out)
	d.Timeout = testkit.Timeout
	return d
}

// playHandlerScripts runs all handler scripts, including the optional ones.
func playHandlerScripts(t *testing.T, handler *exec.Cmd) {
	scripts, err := conformance.Scripts()
	if err != nil {
		t.Fatal(err)
	}
	server, err := conformance.New()
	if err != nil {
		t.Fatal(err)
	}
	server.Timeout = testkit.Timeout // the first step includes the startup of the interpreter
	server.OnSkip(func(s conformance.Script, command string) {
		t.Errorf("%s: the handler lacks %s", s.Name, command)
	})
	// The JVM exits with 143 after SIGTERM, even if its shutdown hooks have finished.
	background(t, withEnv(handler, "GESTA_ADDR="+server.Addr()), handler.Args[0] != "java", func() {
		server.Close()
		terminate(handler)()
	})
	for _, s := range scripts {
		if err := server.Play(t.Context(), s); err != nil {
			t.Fatal(err) // later scripts would run against a different connection
		}
	}
}

// warmUp makes a driver load its code for calls and TLS. On a busy machine, that stalls all clients of a JVM for seconds,
// so they would miss their deadlines, or replace a healthy connection and repeat its requests.
func warmUp(t *testing.T, d *conformance.Driver, scripts []conformance.ClientScript) {
	for _, name := range []string{"01-append", "10-commands", "53-client-certificate"} {
		i := slices.IndexFunc(scripts, func(script conformance.ClientScript) bool { return script.Name == name })
		if i < 0 {
			t.Fatalf("there is no client script %s", name)
		}
		if err := d.Play(t.Context(), scripts[i]); err != nil {
			t.Logf("while warming up: %v", err) // the script is checked when it runs with the others
		}
	}
}

func playClientScripts(t *testing.T, s sdk) {
	scripts, err := conformance.ClientScripts()
	if err != nil {
		t.Fatal(err)
	}
	d := s.startDriver(t)
	d.OnSkip = func(script conformance.ClientScript, feature string) {
		if s.name != "python" || feature != "cancel" { // a thread cannot be canceled
			t.Errorf("%s: the driver lacks %s", script.Name, feature)
		}
	}
	warmUp(t, d, scripts)
	var playing sync.WaitGroup
	for _, script := range scripts {
		playing.Go(func() {
			if err := d.Play(t.Context(), script); err != nil {
				t.Error(err)
			}
		})
	}
	playing.Wait()
}
