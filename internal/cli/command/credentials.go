package command

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Credentials holds the tokens saved by gesta login. They are keyed by server address, so that a token is never sent to
// another server.
type Credentials struct {
	Tokens map[string]string `json:"tokens"`
}

// CredentialsFile returns the path of the credentials file, or "" if the user has no configuration directory.
func (a *App) CredentialsFile() string {
	if file := a.Getenv("GESTA_CREDENTIALS", ""); file != "" {
		return file
	}
	dir := a.Getenv("XDG_CONFIG_HOME", "")
	if runtime.GOOS == "windows" {
		dir = a.Getenv("AppData", "")
	}
	if home := a.Getenv("HOME", ""); dir == "" && home != "" {
		dir = filepath.Join(home, ".config")
	}
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "gesta", "credentials.json")
}

// ReadCredentials reads the credentials file. A missing file yields empty credentials.
func ReadCredentials(file string) (Credentials, error) {
	var c Credentials
	if file == "" {
		return c, nil
	}
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return c, errs.New(errs.Invalid, "cannot read the credentials saved by gesta login: %w", err)
	}
	if json.Unmarshal(text, &c) != nil { // the JSON error could reveal part of a token
		return c, errs.New(errs.Invalid, "%s is not a valid credentials file; delete it and run gesta login again", file)
	}
	return c, nil
}

// tokenFor returns the token saved for any of a server's addresses, or "" if there is none.
func (c Credentials) tokenFor(addrs []string) string {
	for _, addr := range addrs {
		if token := c.Tokens[addr]; token != "" {
			return token
		}
	}
	return ""
}

// Write atomically replaces the credentials file. Only the current user can read it.
func (c Credentials) Write(file string) error {
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	next, err := os.CreateTemp(filepath.Dir(file), "credentials-*") // created with mode 0600
	if err != nil {
		return err
	}
	_, err = next.Write(append(text, '\n'))
	if err = errors.Join(err, next.Close()); err == nil {
		err = os.Rename(next.Name(), file)
	}
	if err != nil {
		return errors.Join(err, os.Remove(next.Name()))
	}
	return nil
}
