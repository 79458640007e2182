// Package jq runs the jq programs of Committed's type migrations.
//
// A single jq operation can allocate gigabytes or run for hours without a point at which it could be canceled. Programs
// therefore run in worker processes, which end when a program exceeds a limit. A worker also ends when its input is
// closed, so none outlives its node.
package jq

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

const (
	// Timeout is the time limit of one program on one input.
	Timeout = 30 * time.Second
	// maxMemory is the memory limit of a worker. It leaves room for the decoded form of the largest entity.
	maxMemory = 512 * limits.MiB
	// maxResultBytes is the size of the largest entity.
	maxResultBytes = 16 * limits.MiB
	// maxWorkers limits the number of programs that run concurrently, and so their total memory.
	maxWorkers = 4
)

// Failure is the error of a program that is invalid, or that fails on its input.
type Failure struct {
	// Reason completes a sentence about the program. It never quotes the input, whereas Detail may.
	Reason, Detail string
}

func (f *Failure) Error() string {
	if f.Detail == "" {
		return f.Reason
	}
	return f.Reason + ": " + f.Detail
}

// request and response are the messages between a Runner and a worker.
type (
	request struct {
		Program string
		Input   []byte // if it is empty, the program is only compiled
	}
	response struct {
		Output  []byte
		Failure *Failure
	}
)

// Runner runs programs in worker processes, which it starts when they are needed. It is safe for concurrent use.
type Runner struct {
	command []string
	timeout time.Duration
	slots   chan struct{}

	mu     sync.Mutex
	idle   []*worker
	closed bool
}

// NewRunner returns a Runner whose workers run a command that calls Serve.
func NewRunner(command []string) *Runner {
	return &Runner{command: command, timeout: Timeout, slots: make(chan struct{}, maxWorkers)}
}

// Run returns the only result of a program for a JSON input. Without an input, it only compiles the program. An error
// other than a *Failure means that the program could not be run.
func (r *Runner) Run(ctx context.Context, program string, input []byte) ([]byte, error) {
	select {
	case r.slots <- struct{}{}:
		defer func() { <-r.slots }()
	case <-ctx.Done():
		return nil, errs.New(errs.Busy, "other jq programs are running; retry")
	}
	w, err := r.take()
	if err != nil {
		return nil, errs.New(errs.Unavailable, "cannot start a process for jq programs: %s", err)
	}
	limited, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	spare := context.AfterFunc(limited, w.kill)
	var result response
	if err = w.requests.Encode(request{program, input}); err == nil {
		err = w.responses.Decode(&result)
	}
	if spare() && err == nil {
		r.release(w)
		if result.Failure != nil {
			return nil, result.Failure
		}
		return result.Output, nil
	}
	exit, _ := errors.AsType[*exec.ExitError](w.stop())
	switch {
	case exit != nil && exit.ExitCode() == exitMemory:
		return nil, &Failure{Reason: fmt.Sprintf("needs more than %d MiB of memory", maxMemory/limits.MiB)}
	case exit != nil && exit.ExitCode() == exitTimeout, ctx.Err() == nil && limited.Err() != nil:
		return nil, &Failure{Reason: fmt.Sprintf("does not finish within %s", r.timeout)}
	}
	return nil, errs.New(errs.Unavailable, "the process for jq programs was interrupted: %v", exit)
}

// Close ends the idle workers, and each of the others when its program has finished.
func (r *Runner) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.idle {
		_ = w.stop() // reports that it was killed
	}
	r.idle, r.closed = nil, true
}

func (r *Runner) take() (w *worker, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.idle); n > 0 {
		w, r.idle = r.idle[n-1], r.idle[:n-1]
		return w, nil
	}
	w = &worker{cmd: exec.Command(r.command[0], r.command[1:]...)}
	w.cmd.Env = []string{"GOMAXPROCS=2"} // one for the program, and one to enforce the limits
	var out io.Reader
	in, err := w.cmd.StdinPipe()
	if err == nil {
		out, err = w.cmd.StdoutPipe()
	}
	if err != nil {
		return nil, err
	}
	w.requests, w.responses = gob.NewEncoder(in), gob.NewDecoder(out)
	return w, w.cmd.Start()
}

func (r *Runner) release(w *worker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		_ = w.stop() // reports that it was killed
	} else {
		r.idle = append(r.idle, w)
	}
}

type worker struct {
	cmd       *exec.Cmd
	requests  *gob.Encoder
	responses *gob.Decoder
}

func (w *worker) kill() { _ = w.cmd.Process.Kill() } // fails only if the process has ended

// stop ends the process and returns its outcome.
func (w *worker) stop() error {
	w.kill()
	return w.cmd.Wait()
}
