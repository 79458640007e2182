package cli

import (
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

type loginCmd struct {
	remote `embed:""`
}

// Help returns the detailed help for gesta login.
func (*loginCmd) Help() string {
	return `Reads a token from standard input or --token-file, verifies it with the server, and saves it for later commands. The token is used only
for the addresses in --addr. It is stored in gesta/credentials.json in your user configuration directory, or in the file named by
GESTA_CREDENTIALS.

Examples:

    gesta login < token
    gesta login --addr gesta.example.org:7070 --tls < token`
}

func (c *loginCmd) Run(a *app) error {
	token, err := a.readLoginToken(c.TokenFile)
	if err != nil {
		return err
	}
	file := a.credentialsFile()
	if file == "" {
		return errs.New(errs.Invalid, "cannot locate a directory for the credentials file; set HOME, or set GESTA_CREDENTIALS to a file path")
	}
	stored, err := readCredentials(file)
	if err != nil {
		return err
	}
	if err := a.verifyToken(c.remote, token); err != nil {
		return err
	}
	if stored.Tokens == nil {
		stored.Tokens = map[string]string{}
	}
	for _, addr := range c.Addr {
		stored.Tokens[addr] = token
	}
	if err := stored.write(file); err != nil {
		return errs.New(errs.Invalid, "cannot save the token: %w", err)
	}
	a.note("saved the token for %s in %s", strings.Join(c.Addr, ", "), file)
	for _, name := range []string{"GESTA_TOKEN", "GESTA_TOKEN_FILE"} {
		if a.getenv(name, "") != "" {
			a.note("%s is set and takes precedence; unset it to use the saved token", name)
		}
	}
	return nil
}

// readLoginToken reads the token to save from a file, a terminal prompt or standard input.
func (a *app) readLoginToken(file string) (string, error) {
	var text []byte
	var err error
	from := "standard input"
	switch keyboard, isFile := a.In.(*os.File); {
	case file != "":
		from = file
		if err = checkTokenFileName(file); err == nil {
			text, err = readFile(file)
		}
	case isFile && term.IsTerminal(int(keyboard.Fd())):
		a.note("Token (input is hidden):")
		text, err = term.ReadPassword(int(keyboard.Fd()))
	case a.In != nil:
		text, err = io.ReadAll(io.LimitReader(a.In, maxTokenLength))
	}
	if err != nil {
		return "", err
	}
	token := strings.TrimSpace(strings.TrimPrefix(string(text), "\ufeff"))
	return token, checkToken(token, from)
}

// maxTokenLength limits how much is read for a token. OIDC tokens that list many groups can be large.
const maxTokenLength = 64 << 10

// verifyToken checks that the server accepts a token.
func (a *app) verifyToken(r remote, token string) error {
	r.TokenFile = ""
	options, err := a.clientOptions(r)
	if err != nil {
		return err
	}
	options.Token, options.TokenSource, options.LocalTokenSource, options.NoWait = token, nil, nil, true
	server, err := client.New(options)
	if err != nil {
		return err
	}
	defer server.Close()
	if _, err := server.Status(a.ctx); err != nil {
		return err
	}
	if me, err := server.WhoAmI(a.ctx); err == nil && me.Problem != "" { // older servers do not support WhoAmI
		a.note("warning: the cluster is in permissive mode; this token would be rejected in enforced mode: %s", me.Problem)
	}
	return nil
}
