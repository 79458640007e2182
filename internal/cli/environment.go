package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"golang.org/x/term"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/node"
)

// Environment is the process in which a command line runs. Tests supply their own.
type Environment struct {
	command.Env
	Node []node.Option // extra options for servers, such as a simulated disk or clock
}

// ProcessEnvironment returns the Environment of the current process.
func ProcessEnvironment(version string) Environment {
	return Environment{Env: command.Env{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr,
		InTerminal:  term.IsTerminal(int(os.Stdin.Fd())),
		OutTerminal: term.IsTerminal(int(os.Stdout.Fd())),
		ErrTerminal: term.IsTerminal(int(os.Stderr.Fd())),
		Width:       terminalWidth(),
		NoColor:     os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb",
		Environ:     os.Environ(),
		Version:     version,
		Program:     program(),
		InvokedAs:   os.Args[0],
	}}
}

// program returns the path of this executable. It prefers the name by which it was invoked, because that name may
// select its behavior.
func program() string {
	if found, err := exec.LookPath(os.Args[0]); err == nil {
		if whole, err := filepath.Abs(found); err == nil {
			return whole
		}
	}
	found, err := os.Executable()
	if err != nil {
		return os.Args[0]
	}
	return found
}

const defaultWidth = 80

// terminalWidth returns the terminal's width. COLUMNS takes precedence, so that users and tests can override it.
func terminalWidth() int {
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
		return n
	}
	for _, f := range []*os.File{os.Stdout, os.Stderr} {
		if w, _, err := term.GetSize(int(f.Fd())); err == nil && w > 0 {
			return w
		}
	}
	return defaultWidth
}
