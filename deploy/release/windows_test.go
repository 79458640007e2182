//go:build linux

package main

import (
	"archive/zip"
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// windows runs programs under Wine, in a prefix created for the test.
type windows struct {
	t       *testing.T
	dir     string
	program string
}

func startWindows(t *testing.T) *windows {
	t.Helper()
	requirePrograms(t, "wine", "wineserver", "x86_64-w64-mingw32-gcc")
	w := &windows{t: t, dir: t.TempDir()}
	// Stop the processes of this prefix only.
	t.Cleanup(func() { _ = w.command("wineserver", "--kill", "--wait").Run() })
	w.run(w.command("wine", "wineboot", "--init"))
	library := filepath.Join(w.dir, "windows/drive_c/windows/system32/bcryptprimitives.dll")
	if _, err := os.Stat(library); err != nil {
		w.run(exec.Command("x86_64-w64-mingw32-gcc", "-shared", "-o", library, "testdata/bcryptprimitives.c", "-ladvapi32"))
	}
	return w
}

func (w *windows) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = w.dir
	cmd.Env = append(os.Environ(), "WINEPREFIX="+filepath.Join(w.dir, "windows"), "WINEDEBUG=-all", "WINEDLLOVERRIDES=mscoree,mshtml=", "DISPLAY=")
	return cmd
}

func (w *windows) run(cmd *exec.Cmd) string {
	w.t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		w.t.Fatalf("%v: %v\n%s%s", cmd.Args, err, out, stderr.String())
	}
	return string(out)
}

// install unpacks the archive for Windows.
func (w *windows) install(archive string) {
	w.t.Helper()
	files, err := zip.OpenReader(archive)
	if err != nil {
		w.t.Fatal(err)
	}
	defer files.Close()
	for _, f := range files.File {
		if !strings.HasSuffix(f.Name, "/gesta.exe") {
			continue
		}
		from, err := f.Open()
		if err != nil {
			w.t.Fatal(err)
		}
		text, err := io.ReadAll(from)
		if err != nil {
			w.t.Fatal(err)
		}
		w.program = filepath.Join(w.dir, "gesta.exe")
		if err := os.WriteFile(w.program, text, 0o755); err != nil {
			w.t.Fatal(err)
		}
	}
}

// serve starts a node and returns its address once it is ready.
func (w *windows) serve() (node *exec.Cmd, addr string) {
	w.t.Helper()
	node = w.command("wine", w.program, "serve", "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0", "--log-format", "json")
	log, err := node.StderrPipe()
	if err != nil {
		w.t.Fatal(err)
	}
	if err := node.Start(); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = node.Process.Kill() })
	var all strings.Builder
	for lines := bufio.NewScanner(log); lines.Scan(); {
		var line struct{ Msg, GRPC string }
		all.WriteString(lines.Text() + "\n")
		if json.Unmarshal(lines.Bytes(), &line) == nil && line.Msg == "ready" {
			go func() { _, _ = io.Copy(io.Discard, log) }()
			return node, line.GRPC
		}
	}
	w.t.Fatalf("the node exited before it was ready:\n%s", all.String())
	return nil, ""
}

// TestWindows checks that a node runs on Windows and keeps its data when it is killed and restarted.
func TestWindows(t *testing.T) {
	w := startWindows(t)
	r := &release{root: "../..", to: t.TempDir(), version: testVersion, ldflags: "-s -w", pages: t.TempDir()}
	p := platform{"windows", "amd64"}
	if err := r.build(p, r.binary(p)); err != nil {
		t.Fatal(err)
	}
	if err := r.archive(p); err != nil {
		t.Fatal(err)
	}
	w.install(filepath.Join(r.to, r.names[0]))
	node, addr := w.serve()
	w.run(w.command("wine", w.program, "append", "orders/o-1", "OrderPlaced", `{"total":120}`, "--addr", addr))
	if err := node.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = node.Wait() // it was killed
	_, addr = w.serve()
	w.run(w.command("wine", w.program, "append", "orders/o-1", "OrderPaid", "--expect", "1", "--addr", addr))
	checkServed(t, w.run(w.command("wine", w.program, "read", "orders/o-1", "-o", "json", "--addr", addr)))
}
