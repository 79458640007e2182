package command

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/userinput"
)

// setCredentials configures the client's token. It uses the first source that is present, without falling back: the
// token file, GESTA_TOKEN, GESTA_TOKEN_FILE, or the token saved by gesta login. With none of these, a local node is
// sent its own admin token if the user can read it.
func (a *App) setCredentials(o *client.Options, file string) error {
	if file != "" {
		return useTokenFile(o, file)
	}
	if o.Token = strings.TrimSpace(a.Getenv("GESTA_TOKEN", "")); o.Token != "" {
		return CheckToken(o.Token, "GESTA_TOKEN")
	}
	if file := a.Getenv("GESTA_TOKEN_FILE", ""); file != "" {
		if err := useTokenFile(o, file); err != nil {
			return errs.New(errs.CodeOf(err), "GESTA_TOKEN_FILE: %s", errs.As(err).Message)
		}
		return nil
	}
	stored, err := ReadCredentials(a.CredentialsFile())
	if err != nil {
		return err
	}
	if stored.tokenFor(o.Addrs) != "" {
		o.TokenSource = func(context.Context) (string, error) {
			now, err := ReadCredentials(a.CredentialsFile())
			return now.tokenFor(o.Addrs), err
		}
		return nil
	}
	o.LocalTokenSource = func(context.Context) (string, error) { return a.adminToken(), nil }
	return nil
}

// useTokenFile makes a client send the token in a file. A regular file is read again as needed, but anything else, such
// as a pipe, is read only once.
func useTokenFile(o *client.Options, file string) error {
	if err := CheckTokenFileName(file); err != nil {
		return err
	}
	path, err := userinput.PathOf(file)
	if err != nil {
		return errs.New(errs.Invalid, "%w", err)
	}
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		o.TokenSource = client.TokenFile(path)
	}
	text, err := ReadFile(file)
	if err != nil {
		return err
	}
	token := strings.TrimSpace(string(secretfile.Decode(text)))
	if err := CheckToken(token, file); err != nil {
		return errs.As(err).With("field", "token-file")
	}
	if o.TokenSource == nil {
		o.Token = token
	}
	return nil
}

// CheckTokenFileName rejects a token that was given in place of a file name, which a file error would reveal.
func CheckTokenFileName(file string) error {
	if _, err := os.Stat(file); err == nil || !authn.LooksLikeToken(file) {
		return nil
	}
	return errs.New(errs.NotFound, "the token file does not exist, and its name looks like a token; give a file name, or set GESTA_TOKEN to the token").
		With("field", "token-file")
}

// CheckToken rejects a malformed token without revealing it.
func CheckToken(token, from string) error {
	switch {
	case token == "":
		return errs.New(errs.Invalid, "%s is empty; expected a token", from)
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return errs.New(errs.Invalid, "%s must contain exactly one token, without whitespace or non-ASCII characters", from)
	}
	return nil
}

// adminToken returns the admin token of a local node, or "" if the user cannot read one.
func (a *App) adminToken() string {
	for _, dir := range []string{a.Getenv("GESTA_DATA", ""), "gesta-data", "gesta-dev", "/var/lib/gesta"} {
		if dir == "" {
			continue
		}
		file := filepath.Join(dir, authn.TokenName)
		text, err := os.ReadFile(file)
		if err == nil {
			return strings.TrimSpace(string(text))
		}
		if errors.Is(err, fs.ErrPermission) {
			a.unreadableToken.Store(&file)
		}
	}
	a.noAdminToken.Store(true)
	return ""
}

// adminTokenHint returns advice for a denied request if the local admin token is missing or unreadable.
func (a *App) adminTokenHint(code errs.Code) []string {
	file := a.unreadableToken.Load()
	if file == nil && code == errs.Unauthenticated && a.noAdminToken.Load() {
		return []string{"to use the admin token of a node on this machine, set GESTA_DATA to its data directory"}
	}
	if file == nil || code != errs.Unauthenticated && code != errs.Forbidden {
		return nil
	}
	owner := ownerOf(filepath.Dir(*file))
	if owner == "" {
		return []string{*file + " contains the node's admin token but is readable only by the server's user; run the command as that user"}
	}
	return []string{*file + " contains the node's admin token but is readable only by user " + owner + "; run: sudo -u " + owner + " gesta …"}
}
