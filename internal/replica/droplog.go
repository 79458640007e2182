package replica

import (
	"errors"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// HasPeers reports whether dir has an intact hard state with several voters, so that other replicas have the committed
// entries.
func HasPeers(fsys vfs.FS, dir string) bool { return hasPeers(fsys, dir) }

// PrepareLogReset prepares a replica whose log does not open to restart with an empty log. The group must have several
// voters, and the directory must not be open. PrepareLogReset keeps and returns the hard state, with a voting
// restriction that covers everything the log could have held. The replica then fetches the committed entries from its
// peers and stays restricted until it has caught up. PrepareLogReset returns errs.Corrupt if the log is missing
// entirely, because then the loss cannot be bounded.
func PrepareLogReset(o seglog.Options) (HardState, error) {
	upTo, err := seglog.HighestIndex(o)
	if err != nil {
		return HardState{}, err
	}
	s, err := openState(o.FS, filepath.Join(o.Dir, stateName), false, nil)
	if err != nil {
		return HardState{}, err
	}
	err = s.Update(func(h *HardState) { h.restrict(upTo, logEnd{}) })
	return s.Load(), errors.Join(err, s.close())
}

// PrepareLogDeletion prepares a replica that its group no longer uses for the deletion of its log. The directory must
// not be open. PrepareLogDeletion keeps and returns the hard state. Until the log has caught up again, the replica has
// a voting restriction and does not report its log; see the package comment. held is false, and the directory is
// unchanged, if the log is empty or the replica believes that it is the sole voter.
func PrepareLogDeletion(o seglog.Options, id uint64) (h HardState, held bool, err error) {
	if c, err := ReadConf(o.FS, o.Dir); err != nil || c.isSoleVoter(id) {
		return h, false, err
	}
	d, err := OpenDisk(o, nil)
	if err != nil {
		return h, false, err
	}
	if last := d.Log.Last(); last > 0 {
		held = true
		err = d.State.Update(func(h *HardState) { h.MaxLostIndex, h.MaxLostTerm = max(last, h.MaxLostIndex), h.Term|logDeletedFlag })
	}
	return d.State.Load(), held && err == nil, errors.Join(err, d.Close())
}
