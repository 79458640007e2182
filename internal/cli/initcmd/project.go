package initcmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/examples/starter"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// toolFiles may be in a directory that counts as empty. For example, someone who has just installed gesta with pip is
// in a directory that contains .venv. No template has these names.
var toolFiles = []string{".git", ".venv", "venv", "node_modules", ".idea", ".vscode", ".DS_Store"}

// checkEmpty returns an error unless dir is missing, or contains only toolFiles.
func checkEmpty(dir, language string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return unusableDir(dir, err)
	}
	for _, entry := range entries {
		if !slices.Contains(toolFiles, entry.Name()) {
			err := errs.New(errs.Invalid, "the directory %s is not empty: it contains %s; nothing was written", dir, entry.Name())
			example := shellWord(filepath.Join(dir, "box-office"))
			return command.WithHint(err, "name a new directory, as in: gesta init "+language+" "+example)
		}
	}
	return nil
}

// writeProject copies a language's template into dir.
func writeProject(dir, language string, replacer *strings.Replacer) error {
	template, err := fs.Sub(starter.Templates, language)
	if err != nil {
		return err
	}
	return fs.WalkDir(template, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(template, name)
		if err != nil {
			return err
		}
		path := filepath.Join(dir, filepath.FromSlash(strings.TrimSuffix(name, ".template")))
		if err := createFile(path, replacer.Replace(string(text))); err != nil {
			return unusableDir(dir, err)
		}
		return nil
	})
}

// createFile creates a file and its directories. It fails if the file exists.
func createFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return command.JoinErrors(err, f.Close())
}

func unusableDir(dir string, cause error) error {
	err := errs.New(errs.Invalid, "cannot create a project in %s: %v", dir, cause)
	return command.WithHint(err, "name a new directory in a place where you can write")
}
