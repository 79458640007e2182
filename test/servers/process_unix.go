//go:build unix

package servers

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/internal/base/ports"
	"github.com/gesta-db/gesta/test/testkit"
)

// stopTimeout is how long a server may take to stop on a busy machine.
const stopTimeout = 2 * time.Minute

// process is a running server process.
type process struct {
	cmd    *exec.Cmd
	exited chan struct{}
	log    log
}

// start runs a server with the given credentials and waits until its output contains ready.
func start(credential *syscall.Credential, ready, path string, args ...string) (*process, error) {
	p := &process{cmd: exec.Command(path, args...), exited: make(chan struct{}), log: log{ready: ready, seen: make(chan struct{})}}
	p.cmd.Dir = os.TempDir()
	p.cmd.Stdout, p.cmd.Stderr = &p.log, &p.log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Credential: credential}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.cmd.Wait() // the log shows why it exited
		close(p.exited)
	}()
	select {
	case <-p.log.seen:
		return p, nil
	case <-p.exited:
		return nil, fmt.Errorf("%s exited: %s", path, p.log.String())
	case <-time.After(testkit.StartTimeout):
		p.stop(syscall.SIGKILL)
		return nil, fmt.Errorf("%s is not ready after %s: %s", path, testkit.StartTimeout, p.log.String())
	}
}

// run runs a program to completion with the given credentials. dir is its working and temporary directory.
func run(credential *syscall.Credential, dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.SysProcAttr, cmd.Env = dir, &syscall.SysProcAttr{Credential: credential}, append(os.Environ(), "TMPDIR="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(program), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// stop sends a signal and waits for the process to exit.
func (p *process) stop(signal syscall.Signal) {
	if p == nil { // a restart failed
		return
	}
	_ = p.cmd.Process.Signal(signal) // the process may have exited already
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
		_ = p.cmd.Process.Kill()
		<-p.exited
	}
}

// log collects a server's output and closes seen when the ready message appears.
type log struct {
	mu    sync.Mutex
	text  bytes.Buffer
	ready string
	seen  chan struct{}
}

func (l *log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.Write(b)
	if l.ready != "" && strings.Contains(l.text.String(), l.ready) {
		l.ready = ""
		close(l.seen)
	}
	if l.text.Len() > 1<<20 && l.ready == "" {
		l.text.Reset()
	}
	return len(b), nil
}

func (l *log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// unprivilegedUser returns the credentials to run a server with. Servers refuse to run as root, so for root it returns
// the first of the accounts that exists, falling back to nobody. For any other user it returns nil.
func unprivilegedUser(accounts ...string) (*syscall.Credential, error) {
	if os.Getuid() != 0 {
		return nil, nil
	}
	for _, name := range append(accounts, "nobody") {
		account, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, err1 := strconv.ParseUint(account.Uid, 10, 32)
		gid, err2 := strconv.ParseUint(account.Gid, 10, 32)
		if err1 == nil && err2 == nil {
			return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
		}
	}
	return nil, fmt.Errorf("no unprivileged account is available to run the server: %v", accounts)
}

// makeDir creates a temporary directory that the server's user can write to.
func makeDir(credential *syscall.Credential, name string) (string, error) {
	dir, err := os.MkdirTemp("", "gesta-"+name+"-")
	if err == nil && credential != nil {
		err = os.Chown(dir, int(credential.Uid), int(credential.Gid))
	}
	return dir, err
}

// freePort reserves a port until the test process exits, so that a server can restart on it.
func freePort() (string, error) {
	port, release, err := ports.Reserve("127.0.0.1", 1)
	if err != nil {
		return "", err
	}
	reservations.Store(port, release)
	return strconv.Itoa(port), nil
}

// reservations keeps each port's lock reachable; the garbage collector would otherwise close it.
var reservations sync.Map
