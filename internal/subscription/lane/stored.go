package lane

import (
	"github.com/gesta-db/gesta/internal/subscription"
)

// storedCheckpoint tracks the checkpoint in the log or the sink: whether it is loaded, and whether the lane may continue
// from it.
type storedCheckpoint struct {
	*shared
	progress *progress

	row        subscription.Row // for a TxSink, the row as of the last transaction
	inDoubt    *Delivery        // a transaction whose commit was not acknowledged; reloading the row reveals the outcome
	ahead      *aheadOfLog      // nil unless the lane is in the state Ahead
	unreadable bool             // the log could not be read from this epoch's checkpoint
	load       ioState          // progress of loading the checkpoint
	loads      int              // number of times that the checkpoint was replaced by the stored one
	loadFailed bool             // the last attempt to load the checkpoint failed
}

// needsResume reports whether the checkpoint row is lost, paused or ahead of the log. Each requires an explicit
// decision, which another command must not make as a side effect.
func (sc *storedCheckpoint) needsResume() bool {
	return sc.row.Lost || sc.row.Paused || sc.ahead != nil
}

// checkStartOver is checkRewind for a lane that has no valid checkpoint and would resume from its starting point.
func (sc *storedCheckpoint) checkStartOver() error {
	if !sc.row.Lost {
		return nil
	}
	return sc.progress.checkRewind(sc.progress.Position.Offset)
}
