//go:build unix

package servers

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/internal/ports"
)

// patience is how long a server may take to start or to end, on a machine that does much else.
const patience = 2 * time.Minute

// process is a server under way.
type process struct {
	cmd   *exec.Cmd
	ended chan struct{}
	log   log
}

// start runs a server as an ordinary user, and returns when it has said that it is ready.
func start(as *syscall.Credential, ready, path string, args ...string) (*process, error) {
	p := &process{cmd: exec.Command(path, args...), ended: make(chan struct{}), log: log{ready: ready, seen: make(chan struct{})}}
	p.cmd.Dir = os.TempDir()
	p.cmd.Stdout, p.cmd.Stderr = &p.log, &p.log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Credential: as}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.cmd.Wait() // how it ended is in its log
		close(p.ended)
	}()
	select {
	case <-p.log.seen:
		return p, nil
	case <-p.ended:
		return nil, fmt.Errorf("%s exited: %s", path, p.log.String())
	case <-time.After(patience):
		p.end(syscall.SIGKILL)
		return nil, fmt.Errorf("%s is not ready after %s: %s", path, patience, p.log.String())
	}
}

// end sends a signal and waits until the process is gone.
func (p *process) end(signal syscall.Signal) {
	if p == nil { // a restart failed
		return
	}
	_ = p.cmd.Process.Signal(signal) // it may have ended by itself
	select {
	case <-p.ended:
	case <-time.After(patience):
		_ = p.cmd.Process.Kill()
		<-p.ended
	}
}

// log keeps what a server says, and looks for the words by which it is ready.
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

// ordinary is whom a server runs as: ourselves, or the first of the named accounts, since servers refuse root.
func ordinary(accounts ...string) (*syscall.Credential, error) {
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

// folder makes one that the server may write to.
func folder(as *syscall.Credential, name string) (string, error) {
	dir, err := os.MkdirTemp("", "gesta-"+name+"-")
	if err == nil && as != nil {
		err = os.Chown(dir, int(as.Uid), int(as.Gid))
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
