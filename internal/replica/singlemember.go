package replica

import (
	"errors"

	"github.com/gesta-db/gesta/internal/seglog"
)

// ForceSingleMember makes a replica the only member of its group, with its current log. The directory must not be open.
// This bypasses Raft: entries that only other members had are lost even if they were acknowledged, and any members that
// are still running become a separate group with a common prefix. It is the last resort after a permanent loss of
// quorum.
func ForceSingleMember(o seglog.Options, id uint64) error {
	d, err := OpenDisk(o, nil)
	if err != nil {
		return err
	}
	err = d.State.Update(func(h *HardState) {
		// Supersede all configuration changes in the log, committed or not. A replica that receives segments of this
		// log also starts from this configuration and learns later changes from the entries that follow; see rebase.
		soleConf := Conf{Voters: []uint64{id}}
		h.Conf, h.ConfIndex, h.PastConfs = soleConf, d.Log.Last(), []PastConf{{Conf: soleConf}}
		// lift the restriction, but keep its index so that the truncation in the log does not restore it
		h.MaxLostTerm = 0
	})
	if o, e := loadRuns(d.fs, d.dir); e != nil || o.staleRuns > 0 { // accept the loss of the forgotten entries
		o.staleRuns = 0
		o.seq++
		err = errors.Join(err, e, saveRuns(d.fs, d.dir, o))
	}
	return errors.Join(err, d.Close())
}
