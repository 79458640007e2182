package datadir

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// probeName is the empty file that Check creates and removes.
const probeName = "probe"

// Check returns an error unless the path still leads to the directory that was opened, with its lock and its identity,
// and files can be created in it. It ignores a full disk, which the node monitors separately.
func (d *Dir) Check() error {
	d.checking.Lock()
	defer d.checking.Unlock()
	if d.closed {
		return nil
	}
	if _, err := d.fs.List(d.dir); err != nil {
		return err
	}
	stored, err := readIdentity(d.fs, d.dir)
	if err != nil {
		return err
	}
	if stored.Incarnation != d.Identity().Incarnation {
		return fmt.Errorf("%s was replaced by that of another data directory", d.Path(identityName))
	}
	if lock, _ := os.Stat(d.Path(lockName)); d.lockFile != nil && !os.SameFile(lock, d.lockFile) {
		return fmt.Errorf("%s or its lock file was deleted or replaced after the node started", d.dir)
	}
	err = d.WritePrivate(probeName, nil)
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	if err != nil {
		return err
	}
	return d.fs.Remove(d.Path(probeName))
}
