//go:build unix

package job

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// Notify keeps signals from ending this process, and returns the channel of those that ask it to stop.
func Notify() (signals <-chan os.Signal, release func()) {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signal.Notify(stop, syscall.SIGHUP)
	}
	// The program would inherit the effect of signal.Ignore.
	discarded := make(chan os.Signal, 1)
	signal.Notify(discarded, syscall.SIGPIPE)
	return stop, func() {
		signal.Stop(stop)
		signal.Stop(discarded)
	}
}

// group is the process group of a job.
type group struct {
	program  *os.Process
	id       int
	terminal *terminal // nil if this process has no controlling terminal
}

// startGroup starts a program in a new process group.
func startGroup(cmd *exec.Cmd) (*group, error) {
	g := &group{terminal: openTerminal()}
	cmd.SysProcAttr = sysProcAttr()
	if g.terminal != nil {
		g.terminal.prepare(cmd.SysProcAttr)
	}
	if err := cmd.Start(); err != nil {
		if g.terminal != nil {
			// The child takes the terminal before it calls exec, which is what failed.
			g.terminal.close(cmd.SysProcAttr.Foreground)
		}
		return nil, err
	}
	g.program = cmd.Process
	g.id = cmd.Process.Pid
	if g.terminal != nil {
		allowBackgroundAccess()
	}
	return g, nil
}

// waitForProgram returns the program's exit code. It does not use exec.Cmd.Wait, which does not report stops.
func (g *group) waitForProgram() int {
	for {
		var status syscall.WaitStatus
		_, err := syscall.Wait4(g.id, &status, syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return 1 // the program is no longer a child, so its status is lost
		case status.Exited():
			return status.ExitStatus()
		case status.Signaled():
			return 128 + int(status.Signal())
		case g.terminal != nil:
			g.terminal.handleStop(g.id, status.StopSignal())
		}
	}
}

// signal sends a signal to the processes of the group, if there are any.
func (g *group) signal(sig os.Signal) {
	_ = syscall.Kill(-g.id, sig.(syscall.Signal))
	_ = syscall.Kill(-g.id, syscall.SIGCONT) // a stopped process would not handle it
}

// isEmpty reports whether all processes of the group have exited.
func (g *group) isEmpty() bool {
	return errors.Is(syscall.Kill(-g.id, 0), syscall.ESRCH) || hasOnlyZombies(g.id)
}

// close takes back the terminal, and releases the group's resources.
func (g *group) close() {
	if g.terminal != nil {
		g.terminal.close(g.terminal.foreground() == g.id)
	}
	_ = g.program.Release()
}
