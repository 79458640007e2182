package redact

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxSecretBytes limits the size of a secret. Keys and URLs have a few hundred bytes, so a larger file was named by
// mistake.
const maxSecretBytes = 64 << 10

// Store reads a node's secrets from files in a directory or from environment variables.
type Store struct {
	Dir string                           // empty if no directory is configured
	Env func(name string) (string, bool) // like os.LookupEnv
	// Derived, if set, supplies the secrets that a compatibility mode defines. It returns false for any other name.
	Derived func(name string) (value string, defined bool, err error)
	// Verbatim disables the conversion from UTF-16 and UTF-32. It is for encryption keys: stored data depends on their
	// exact bytes.
	Verbatim bool
}

// EnvVar returns the environment variable for a secret, for example GESTA_SECRET_ORDERS_DB for orders-db.
func EnvVar(name string) string {
	return "GESTA_SECRET_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// Get returns the current value of a secret, without a trailing newline. The name must consist of a-z, 0-9 and dashes.
// If the secret does not exist, the NotFound error explains where to put it.
func (s Store) Get(name string) (string, error) {
	if s.Derived != nil {
		if value, defined, err := s.Derived(name); defined {
			return value, err
		}
	}
	if s.Dir != "" {
		text, err := os.ReadFile(filepath.Join(s.Dir, name))
		switch {
		case err == nil:
			return s.clean(name, text)
		case !errors.Is(err, fs.ErrNotExist):
			return "", errs.New(errs.Unavailable, "cannot read secret %s: %w", name, err).With("secret", name)
		}
	}
	if value, ok := s.Env(EnvVar(name)); ok {
		return s.clean(name, []byte(value))
	}
	hint := "set the environment variable " + EnvVar(name) + " and restart the node, or configure a secrets directory with the secrets setting"
	if s.Dir != "" {
		hint = "write it to the file " + filepath.Join(s.Dir, name)
	}
	return "", errs.New(errs.NotFound, "secret %s not found on this node; %s", name, hint).With("secret", name)
}

func (s Store) clean(name string, text []byte) (string, error) {
	if s.Verbatim {
		text = bytes.TrimPrefix(text, []byte("\ufeff"))
	} else {
		text = secretfile.Decode(text)
	}
	text = bytes.TrimRight(text, "\r\n")
	if len(text) == 0 || len(text) > maxSecretBytes {
		return "", errs.New(errs.Invalid, "the secret %s has %d bytes; it must have 1 to %d bytes", name, len(text), maxSecretBytes).With("secret", name)
	}
	return string(text), nil
}
