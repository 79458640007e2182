// Package job runs a program and its descendants as a unit, the way a shell runs a job. It guarantees the following:
//   - The program has the standard streams of this process, and can read the terminal.
//   - In a terminal, Ctrl-C reaches the program as it would in a shell, so a debugger or a REPL survives it.
//   - A signal that asks this process to stop is forwarded to the job, which is killed if it does not exit in time.
//   - When Wait returns, the job's processes have exited or have been killed.
//
// A job is a process group on Unix, and a job object on Windows. A process that leaves the group on purpose, such as
// Gradle's daemon, is no longer part of the job.
package job

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

const (
	// stopTimeout is how long a job has to exit after a signal. It allows for a request timeout of 10 seconds.
	stopTimeout = 15 * time.Second
	// lingerTimeout is how long processes may outlive the program before they are asked to stop. After Ctrl-C,
	// "npm run dev" can exit while its child still drains, and the child would take a second signal as an order to abort.
	// But the worker in "sh -c 'worker & web'" ignores Ctrl-C, and needs that signal.
	lingerTimeout = 3 * time.Second
	// duplicateWindow is the time within which further signals count as copies of the first. For example, timeout(1)
	// signals both its child and its process group, and npx forwards a Ctrl-C that its child has also received.
	duplicateWindow = time.Second
	// killTimeout limits the wait for killed processes, because those of another user (sudo) cannot be killed.
	killTimeout = 2 * time.Second
	// pollInterval is how often the job is checked for processes once the program has exited.
	pollInterval = 20 * time.Millisecond
)

// Job is a running program with its descendants.
type Job struct {
	group  *group
	exited chan struct{} // closed when the program has exited
	code   int           // valid once exited is closed
}

// Command returns the command for a program and its arguments, or an error if there is no such executable.
func Command(args []string) (*exec.Cmd, error) {
	path, err := exec.LookPath(args[0])
	// Like a shell, accept a program that is found through a relative entry of PATH, such as node_modules/.bin.
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return nil, err
	}
	return &exec.Cmd{Path: path, Args: args, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}, nil
}

// Start starts a command that Command has returned. The caller must call Wait.
func Start(cmd *exec.Cmd) (*Job, error) {
	j := &Job{exited: make(chan struct{})}
	started := make(chan error)
	go func() {
		// Linux sends the parent-death signal when the thread that started the program exits.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		var err error
		j.group, err = startGroup(cmd)
		started <- err
		if err == nil {
			j.code = j.group.waitForProgram()
			close(j.exited)
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return j, nil
}

// Wait waits until the program and its descendants have exited, and returns the program's exit code, which is 128+n if
// signal n ended it. It forwards the first of the signals, which come from Notify, and kills the job at a later one. If
// ctx is done, it stops the job as if SIGTERM had arrived.
func (j *Job) Wait(ctx context.Context, signals <-chan os.Signal) int {
	defer j.group.close()
	j.supervise(ctx, signals)
	j.group.signal(syscall.SIGKILL)
	<-j.exited
	for deadline := time.Now().Add(killTimeout); !j.group.isEmpty() && time.Now().Before(deadline); {
		time.Sleep(pollInterval)
	}
	return j.code
}

// supervise returns when the job has no processes left, or when it must be killed.
func (j *Job) supervise(ctx context.Context, signals <-chan os.Signal) {
	var poll, lingered, expired <-chan time.Time
	sent := map[os.Signal]bool{}
	stop := func(sig os.Signal) {
		if !sent[sig] {
			sent[sig] = true
			j.group.signal(sig)
		}
		if expired == nil {
			expired = time.After(stopTimeout)
		}
	}
	var firstSignal time.Time
	exited, canceled := j.exited, ctx.Done()
	for exited != nil || !j.group.isEmpty() {
		select {
		case <-exited:
			exited = nil
			poll = time.Tick(pollInterval)
			lingered = time.After(lingerTimeout)
		case sig := <-signals:
			if firstSignal.IsZero() {
				firstSignal = time.Now()
				stop(sig)
			} else if time.Since(firstSignal) > duplicateWindow {
				return
			}
		case <-canceled:
			canceled = nil
			stop(syscall.SIGTERM)
		case <-lingered:
			stop(syscall.SIGTERM)
		case <-expired:
			return
		case <-poll:
		}
	}
}
