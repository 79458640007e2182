package cli

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/gesta-db/gesta/internal/errs"
)

// credentials are what gesta login keeps: a token for each address of a server, so that no other server gets it.
type credentials struct {
	Tokens map[string]string `json:"tokens"`
}

// credentialsFile is where they are; empty when the user has no folder for settings.
func (a *app) credentialsFile() string {
	if file := a.variable("GESTA_CREDENTIALS", ""); file != "" {
		return file
	}
	folder := a.variable("XDG_CONFIG_HOME", "")
	if runtime.GOOS == "windows" {
		folder = a.variable("AppData", "")
	}
	if home := a.variable("HOME", ""); folder == "" && home != "" {
		folder = filepath.Join(home, ".config")
	}
	if folder == "" {
		return ""
	}
	return filepath.Join(folder, "gesta", "credentials.json")
}

func readCredentials(file string) (credentials, error) {
	var c credentials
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
	if json.Unmarshal(text, &c) != nil { // its error would show a part of the text
		return c, errs.New(errs.Invalid, "%s is not a valid credentials file; delete it and run gesta login again", file)
	}
	return c, nil
}

// of gives the token for a server, which has these addresses.
func (c credentials) of(addrs []string) string {
	for _, addr := range addrs {
		if token := c.Tokens[addr]; token != "" {
			return token
		}
	}
	return ""
}

// write puts the file in the place of the old one, for this user alone.
func (c credentials) write(file string) error {
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	next, err := os.CreateTemp(filepath.Dir(file), "credentials-*") // has mode 0600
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
