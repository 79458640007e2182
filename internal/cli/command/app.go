package command

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/cli/display"
)

// App holds the state of one invocation of the CLI.
type App struct {
	Env
	Ctx             context.Context
	TimeoutGiven    bool                   // --timeout was given explicitly
	AddrGiven       bool                   // --addr was given on the command line
	GivenFlags      []string               // names of the flags on the command line
	OnUnreachable   func(reason string)    // called after each failed attempt to reach a server; may be nil
	unreadableToken atomic.Pointer[string] // path of an admin token file that the user cannot read, if one was found
	noAdminToken    atomic.Bool            // the user gave no token, and no admin token was found
}

// Note prints one line to standard error. Control characters are escaped, so user data cannot inject more lines.
func (a *App) Note(format string, values ...any) {
	fmt.Fprintln(a.Err, display.EscapeForTerminal(fmt.Sprintf(format, values...)))
}

// Env holds the standard streams and the environment of a command.
type Env struct {
	In  io.Reader
	Out io.Writer // for data
	Err io.Writer // for all other messages

	InTerminal  bool // In is a terminal
	OutTerminal bool // Out is a terminal
	ErrTerminal bool // Err is a terminal
	Width       int  // terminal width in columns; 80 if unknown
	NoColor     bool // disable colors

	Environ   []string // in the format of os.Environ
	Version   string
	SDKSource string // default of gesta init --from; empty if the build recorded none
	Program   string // path of this executable, for commands that start servers
	InvokedAs string // name by which it was invoked, for suggested commands

	// Dial connects to the servers that --addr names. It is nil except in tests, which use an in-memory network.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Getenv returns the value of an environment variable, or fallback if it is unset or empty.
func (e Env) Getenv(name, fallback string) string {
	for _, pair := range e.Environ {
		if value, found := strings.CutPrefix(pair, name+"="); found && value != "" {
			return value
		}
	}
	return fallback
}
