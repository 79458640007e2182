package backupcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/view/pages"
)

// checkViews adds the findings in the files of the views to a report.
func checkViews(a *command.App, r *inspect.Report) error {
	disk := vfs.OS()
	dir := filepath.Join(r.Dir, "views")
	names, err := disk.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("cannot check the views: %w", err)
	}
	lock, err := disk.Lock(filepath.Join(r.Dir, inspect.LockFile))
	if err != nil {
		return errs.New(errs.Unavailable, "%s is in use; stop the node first, or check a copy (%w)", r.Dir, err)
	}
	defer lock.Close()
	for _, name := range names {
		if filepath.Ext(name) != ".db" {
			continue
		}
		found, err := pages.Check(disk, filepath.Join(dir, name))
		if err != nil {
			return fmt.Errorf("cannot check the views: %w", err)
		}
		if c := found.Corruption; c != nil {
			message := c.Problem + "; delete " + dir + ", and the node will rebuild its views from the log"
			r.Findings = append(r.Findings, inspect.Finding{File: c.File, Offset: c.Offset, Message: message})
		}
		if c := found.Torn; c != nil {
			message := c.Problem + "; the views will read its events from the log again"
			r.Findings = append(r.Findings, inspect.Finding{File: c.File, Offset: c.Offset, Message: message, Doubtful: true})
		}
		if found.Unchecked {
			a.Note("%s was not checked, because it has no checksums of this release; "+
				"the node will delete it at its next start, and rebuild its views from the log", filepath.Join(dir, name))
		}
	}
	return nil
}
