package replica

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/seglog"
)

// Create builds a replica from a backup, replacing any replica in the directory. Its log consists of the assembled
// segments and the committed entries that fill appends, and id is the only member of its group. Create is not atomic:
// the caller must keep the directory from being opened until it has returned nil.
func Create(o seglog.Options, a seglog.Assembly, id uint64, fill func(*seglog.Log) error) error {
	if err := seglog.Assemble(o, a); err != nil {
		return err
	}
	name := filepath.Join(o.Dir, stateName)
	if err := o.FS.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	state, err := createState(o.FS, name, []uint64{id})
	if err != nil {
		return err
	}
	if err := state.close(); err != nil {
		return err
	}
	d, err := OpenDisk(o, nil)
	if err != nil {
		return err
	}
	if err = fill(d.Log); err == nil {
		// The log must never have an entry from a term that the hard state has not seen.
		err = d.State.Update(func(h *HardState) { h.Term = d.end().term })
	}
	if err := errors.Join(err, d.Close()); err != nil {
		return err
	}
	return ForceSingleMember(o, id)
}
