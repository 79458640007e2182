package redact

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// mostBytes bounds a secret: keys and addresses are a few hundred bytes, and what is larger was named by mistake.
const mostBytes = 64 << 10

// Store has a node's secrets: each is a file in a folder, or a variable.
type Store struct {
	Folder string                           // empty: there is none
	Env    func(name string) (string, bool) // as os.LookupEnv
}

// Variable is the name of the variable that holds a secret: GESTA_SECRET_ORDERS_DB for orders-db.
func Variable(name string) string {
	return "GESTA_SECRET_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// Get reads a secret as it is now, without the line end that editors leave behind it. The name has a-z, 0-9 and dashes. The error is not_found,
// and says where the secret can be.
func (s Store) Get(name string) (string, error) {
	if s.Folder != "" {
		text, err := os.ReadFile(filepath.Join(s.Folder, name))
		switch {
		case err == nil:
			return s.clean(name, text)
		case !errors.Is(err, fs.ErrNotExist):
			return "", errs.New(errs.Unavailable, "cannot read secret %s: %w", name, err).With("secret", name)
		}
	}
	if value, ok := s.Env(Variable(name)); ok {
		return s.clean(name, []byte(value))
	}
	place := "set the environment variable " + Variable(name) + " and restart the node, or configure a secrets directory with the secrets setting"
	if s.Folder != "" {
		place = "write it to the file " + filepath.Join(s.Folder, name)
	}
	return "", errs.New(errs.NotFound, "secret %s not found on this node; %s", name, place).With("secret", name)
}

func (s Store) clean(name string, text []byte) (string, error) {
	text = bytes.TrimRight(bytes.TrimPrefix(text, []byte("\ufeff")), "\r\n")
	if len(text) == 0 || len(text) > mostBytes {
		return "", errs.New(errs.Invalid, "the secret %s has %d bytes; it must have 1 to %d", name, len(text), mostBytes).With("secret", name)
	}
	return string(text), nil
}
