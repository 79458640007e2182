package servecmd

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/candidate"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/job"
)

// applicationArgs returns the words after "--", and rejects the flags that do not apply with or without them.
func (c *DevCmd) applicationArgs(a *command.App) ([]string, error) {
	if len(c.Command) > 0 && c.Command[0] != "--" {
		return nil, errs.New(errs.Invalid, "unexpected argument %s; to run it with a node, put -- before it: gesta dev -- %s",
			c.Command[0], shellWords(c.Command))
	}
	isGiven := func(flag string) bool { return slices.Contains(a.GivenFlags, flag) }
	hasCommand := len(c.Command) > 1
	switch {
	case !hasCommand && c.Reset:
		return nil, errs.New(errs.Invalid, "--reset requires a command, as in gesta dev --reset -- COMMAND; "+
			"to reset a cluster, stop it and delete %s", c.Data).With("field", "reset")
	case !hasCommand && c.Refold:
		return nil, errs.New(errs.Invalid, "--refold requires a command, as in gesta dev --refold -- COMMAND; "+
			"for a node without an application, run gesta serve --refold").With("field", "refold")
	case !hasCommand:
		return nil, nil
	case isGiven("nodes") && c.Nodes != 1:
		return nil, errs.New(errs.Invalid, "--nodes is %d, but a command runs with one node; "+
			"omit --nodes, or omit the command and start it in another terminal", c.Nodes).With("field", "nodes")
	case isGiven("peer"):
		return nil, errs.New(errs.Invalid, "a command runs with one node, which has no peer address; omit --peer").With("field", "peer")
	}
	return c.Command[1:], nil
}

func shellWords(args []string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = usertext.ShellWord(arg)
	}
	return strings.Join(words, " ")
}

// runApplication runs a command with an embedded node. The node stops last, so that the application can drain.
func (c *DevCmd) runApplication(a *command.App, args []string) error {
	cmd, err := job.Command(args)
	if err != nil {
		return errCannotStart(args[0], err)
	}
	signals, release := job.Notify()
	defer release()

	var reset pendingReset
	if c.Reset {
		if reset, err = beginReset(c.nodeDir()); err != nil {
			return err
		}
	}
	running, application, err := c.startBoth(a, cmd)
	if err != nil {
		reset.undo(a)
		return err
	}
	reset.commit(a)

	// a.Ctx is canceled by signals, which the job forwards itself.
	healthy, fail := context.WithCancelCause(context.WithoutCancel(a.Ctx))
	defer fail(nil)
	go func() {
		select {
		case err := <-running.Failed():
			fail(err)
		case <-healthy.Done():
		}
	}()
	code := application.Wait(healthy, signals)

	if err := command.JoinErrors(context.Cause(healthy), drainNode(running, signals)); err != nil {
		return command.WithHint(err, "the node's log is in "+c.nodeLog())
	}
	if code != 0 {
		return command.ExitCode(code)
	}
	return nil
}

// startBoth starts the node and then the application. If it fails, neither is running.
func (c *DevCmd) startBoth(a *command.App, cmd *exec.Cmd) (*devNode, *job.Job, error) {
	running, err := c.startNode(a)
	if err != nil {
		return nil, nil, err
	}
	a.Note("gesta: console at %s, data in %s, log in %s", running.ConsoleURL(), c.nodeDir(), c.nodeLog())
	cmd.Env = candidate.Environ(a.Environ, dialableAddr(running.Addr()))
	application, err := job.Start(cmd)
	if err != nil {
		return nil, nil, command.JoinErrors(errCannotStart(cmd.Args[0], err), running.close(context.Background()))
	}
	return running, application, nil
}

// drainNode closes the node, and aborts its requests if a signal arrives.
func drainNode(running *devNode, signals <-chan os.Signal) error {
	ctx, abort := context.WithCancel(context.Background())
	defer abort()
	go func() {
		select {
		case <-signals:
			abort()
		case <-ctx.Done():
		}
	}()
	return running.close(ctx)
}

// errCannotStart returns the error for a program that cannot be found or executed.
func errCannotStart(program string, err error) error {
	var lookup *exec.Error
	isMissing := errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist)
	switch {
	case isMissing && !errors.As(err, &lookup):
		// The file exists, so its first line is something like "#!/moved/.venv/bin/python".
		return errs.New(errs.NotFound, "cannot start %s, because its interpreter does not exist; "+
			"correct its #! line, or install it again", program)
	case isMissing && strings.ContainsAny(program, " ="):
		return errs.New(errs.NotFound, "command %q not found; pass each word as a separate argument, "+
			"or use a shell: gesta dev -- sh -c 'COMMAND'", program)
	case isMissing:
		return errs.New(errs.NotFound, "command %q not found; check its spelling, install it, "+
			"or activate the environment that contains it", program)
	}
	return errs.New(errs.Invalid, "cannot start %s: %w; make it executable, or put its interpreter before it", program, err)
}
