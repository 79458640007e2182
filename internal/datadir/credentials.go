package datadir

import (
	"io/fs"
	"path/filepath"
)

// WritePrivate writes a file in the directory that only the server's user can read. The file is not synced and may
// be lost in a crash.
func (d *Dir) WritePrivate(name string, text []byte) error {
	name = d.Path(name)
	if err := d.fs.Remove(name); err != nil && !isNotExist(err) {
		return err
	}
	f, err := d.fs.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if modes, ok := d.fs.(interface {
		Chmod(name string, mode fs.FileMode) error
	}); ok {
		if err := modes.Chmod(name, 0o600); err != nil {
			return err
		}
	}
	_, err = f.WriteAt(text, 0)
	return err
}

// issuersName is the subdirectory that caches the signing keys of OIDC issuers.
const issuersName = "issuers"

// LoadKeys returns the cached keys of an OIDC issuer, or nil if there are none.
func (d *Dir) LoadKeys(issuer string) ([]byte, error) {
	text, err := d.readFile(filepath.Join(issuersName, issuer+".json"))
	if isNotExist(err) {
		return nil, nil
	}
	return text, err
}

// StoreKeys replaces the cached keys of an OIDC issuer by renaming a temporary file, or removes them if text is nil.
func (d *Dir) StoreKeys(issuer string, text []byte) error {
	name := filepath.Join(issuersName, issuer+".json")
	if text == nil {
		if err := d.fs.Remove(d.Path(name)); !isNotExist(err) {
			return err
		}
		return nil
	}
	if err := d.fs.MkdirAll(d.Path(issuersName)); err != nil {
		return err
	}
	if err := d.WritePrivate(name+".new", text); err != nil {
		return err
	}
	return d.fs.Rename(d.Path(name+".new"), d.Path(name))
}
