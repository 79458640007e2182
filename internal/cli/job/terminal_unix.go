//go:build unix

package job

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// suspendTimeout is how long this process waits to be suspended. The kernel discards the request if there is no shell
// that could resume the process, as under "docker run -it".
const suspendTimeout = time.Second

// terminal is the controlling terminal. Only its foreground process group can read it and receives Ctrl-C and Ctrl-Z, so
// this process lends that role to the job. Errors are ignored, because they mean that the terminal was closed.
type terminal struct {
	fd       int
	ownGroup int
	modes    *term.State // as they were before the job first had the terminal; may be nil
}

// openTerminal returns the controlling terminal, or nil if there is none.
func openTerminal() *terminal {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	return &terminal{fd: fd, ownGroup: syscall.Getpgrp()}
}

// prepare makes a program start in the foreground, unless other processes may need the terminal. Those are the pager in
// "gesta dev -- app | less", and a script that continues after "gesta dev -- app &", which redirects the input. The
// program then gets the terminal only when it tries to use it.
func (t *terminal) prepare(attr *syscall.SysProcAttr) {
	isInteractive := term.IsTerminal(syscall.Stdin) && term.IsTerminal(syscall.Stdout)
	if isInteractive && t.foreground() == t.ownGroup {
		t.saveModes()
		attr.Foreground = true
		attr.Ctty = t.fd
	}
}

// handleStop reacts to a stop of the job's program, which the user's shell cannot see.
func (t *terminal) handleStop(job int, cause syscall.Signal) {
	wantsTerminal := cause == syscall.SIGTTIN || cause == syscall.SIGTTOU
	if !wantsTerminal && t.foreground() != job {
		return // the sender of the signal, such as a profiler, also continues the program
	}
	if t.foreground() != t.ownGroup {
		suspend() // the user pressed Ctrl-Z, or the program needs the terminal while we are in the background
	}
	if t.foreground() == t.ownGroup { // after fg, but not after bg
		t.saveModes()
		t.setForeground(job)
	}
	_ = syscall.Kill(-job, syscall.SIGCONT)
}

// suspend stops this process and its group as Ctrl-Z would, and returns when they are continued.
func suspend() {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	_ = syscall.Kill(0, syscall.SIGTSTP)
	select {
	case <-continued:
	case <-time.After(suspendTimeout):
	}
}

// allowBackgroundAccess lets this process write to the terminal and take it back without being stopped. It must not be
// called before the program has started, which would inherit the setting.
func allowBackgroundAccess() { signal.Ignore(syscall.SIGTTOU) }

// foreground returns the foreground process group.
func (t *terminal) foreground() int {
	group, _ := unix.IoctlGetInt(t.fd, unix.TIOCGPGRP)
	return group
}

func (t *terminal) setForeground(group int) { _ = unix.IoctlSetPointerInt(t.fd, unix.TIOCSPGRP, group) }

func (t *terminal) saveModes() {
	if t.modes == nil {
		t.modes, _ = term.GetState(t.fd)
	}
}

// close closes the terminal. If the job has it, close first takes it back and restores its modes, because a program
// that was killed may have left the echo off.
func (t *terminal) close(isLent bool) {
	if isLent {
		allowBackgroundAccess()
		t.setForeground(t.ownGroup)
		if t.modes != nil {
			_ = term.Restore(t.fd, t.modes)
		}
	}
	_ = unix.Close(t.fd)
}
