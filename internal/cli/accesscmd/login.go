package accesscmd

import (
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// LoginCmd is "gesta login".
type LoginCmd struct {
	command.Remote `embed:""`
}

// Help returns the detailed help for gesta login.
func (*LoginCmd) Help() string {
	return `Reads a token from standard input or --token-file, verifies it with the server, and saves it for later commands. The token is used only
for the addresses in --addr. It is stored in gesta/credentials.json in your user configuration directory, or in the file named by
GESTA_CREDENTIALS.

Examples:

    gesta login < token
    gesta login --addr gesta.example.org:7070 --tls < token`
}

// Run executes the command.
func (c *LoginCmd) Run(a *command.App) error {
	token, err := readLoginToken(a, c.TokenFile)
	if err != nil {
		return err
	}
	file := a.CredentialsFile()
	if file == "" {
		return errs.New(errs.Invalid, "cannot locate a directory for the credentials file; set HOME, or set GESTA_CREDENTIALS to a file path")
	}
	stored, err := command.ReadCredentials(file)
	if err != nil {
		return err
	}
	if err := verifyToken(a, c.Remote, token); err != nil {
		return err
	}
	if stored.Tokens == nil {
		stored.Tokens = map[string]string{}
	}
	for _, addr := range c.Addr {
		stored.Tokens[addr] = token
	}
	if err := stored.Write(file); err != nil {
		return errs.New(errs.Invalid, "cannot save the token: %w", err)
	}
	a.Note("saved the token for %s in %s", strings.Join(c.Addr, ", "), file)
	for _, name := range []string{"GESTA_TOKEN", "GESTA_TOKEN_FILE"} {
		if a.Getenv(name, "") != "" {
			a.Note("%s is set and takes precedence; unset it to use the saved token", name)
		}
	}
	return nil
}

// readLoginToken reads the token to save from a file, a terminal prompt or standard input.
func readLoginToken(a *command.App, file string) (string, error) {
	var text []byte
	var err error
	from := "standard input"
	switch stdin, isFile := a.In.(*os.File); {
	case file != "":
		from = file
		if err = command.CheckTokenFileName(file); err == nil {
			text, err = command.ReadFile(file)
		}
	case isFile && term.IsTerminal(int(stdin.Fd())):
		a.Note("Token (input is hidden):")
		text, err = term.ReadPassword(int(stdin.Fd()))
	case a.In != nil:
		text, err = io.ReadAll(io.LimitReader(a.In, maxTokenLength))
	}
	if err != nil {
		return "", err
	}
	token := strings.TrimSpace(string(secretfile.Decode(text)))
	return token, command.CheckToken(token, from)
}

// maxTokenLength limits how much is read for a token. OIDC tokens that list many groups can be large.
const maxTokenLength = 64 << 10

// verifyToken checks that the server accepts a token.
func verifyToken(a *command.App, r command.Remote, token string) error {
	r.TokenFile = ""
	options, err := a.ClientOptions(r)
	if err != nil {
		return err
	}
	options.Token, options.TokenSource, options.LocalTokenSource, options.NoWait = token, nil, nil, true
	server, err := client.New(options)
	if err != nil {
		return err
	}
	defer server.Close()
	if _, err := server.Status(a.Ctx); err != nil {
		return err
	}
	me, err := server.WhoAmI(a.Ctx)
	if err != nil {
		return err
	}
	if me.Problem != "" {
		a.Note("warning: the cluster is in permissive mode; this token would be rejected in enforced mode: %s", me.Problem)
	}
	return nil
}
