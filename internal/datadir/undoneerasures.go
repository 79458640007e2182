package datadir

import (
	"cmp"
	"encoding/json"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
)

// RestoredOwnersName is the file that holds Undone.Owners. It can exist without restoredName, if release 0.5 has started
// the restored directory. The requests then wait for the first start of a later release.
const RestoredOwnersName = "restored-owners"

// UndoneErasure identifies the events of an erasure that a restore has undone.
type UndoneErasure struct {
	Topic string `json:"topic"`
	Key   string `json:"key"`
	// Event is the ID of the event to erase. If it is empty, the whole stream is erased.
	Event string `json:"event,omitempty"`
}

// Repetition is an undone erasure with its origin, as in event.Erasure. A restore by release 0.5 stores no origin.
type Repetition struct {
	UndoneErasure
	Requested time.Time          `json:"requested"`
	Cause     event.ErasureCause `json:"cause,omitempty"`
	// The anchor is set only for event.CauseOwner, and Tombstone only for event.CauseCopy.
	Anchor       time.Time `json:"anchor,omitzero"`
	AnchorOffset uint64    `json:"anchor_offset,omitempty"`
	Tombstone    string    `json:"tombstone,omitempty"`
}

// UndoneOwner is an owner's request that is missing or unfinished in the restored log.
type UndoneOwner struct {
	event.OwnerRequest
	// OwnershipDiffers is set if the restored ownership is missing, or has other topics or expressions.
	OwnershipDiffers bool `json:"ownership_differs,omitempty"`
	// LastOffsets has the end of each restored log. If it is set, the request covers no later event.
	LastOffsets map[uint32]uint64 `json:"last_offsets,omitempty"`
}

// Undone is the work that a restore leaves for the node's first start. Its JSON encoding is stored in restoredName.
type Undone struct {
	Erasures []Repetition `json:"erasures"`
	// Repositories has the backup repositories that the undone erasures knew, newest first.
	Repositories []event.ErasureRepository `json:"repositories,omitempty"`
	// Owners is sorted by the time of the request.
	Owners []UndoneOwner `json:"-"`
}

// writeUndone stores the work, and replaces that of an interrupted restore.
func (d *Dir) writeUndone(work Undone) error {
	if err := d.writeJSON(restoredName, work); err != nil {
		return err
	}
	if len(work.Owners) == 0 {
		return d.removeIfPresent(RestoredOwnersName)
	}
	return d.writeJSON(RestoredOwnersName, work.Owners)
}

func (d *Dir) writeJSON(name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return vfs.Replace(d.fs, d.Path(name), text)
}

func (d *Dir) removeIfPresent(name string) error {
	if _, err := d.fs.Stat(d.Path(name)); isNotExist(err) {
		return nil
	}
	return d.remove(name)
}

// Undone returns the work that a restore has left, until ClearUndone is called. firstStart is set if no node has
// completed a start since the restore.
func (d *Dir) Undone() (work Undone, firstStart bool, err error) {
	firstStart, err = d.readUndone(restoredName, &work)
	if err == nil {
		_, err = d.readUndone(RestoredOwnersName, &work.Owners)
	}
	return work, firstStart, err
}

func (d *Dir) readUndone(name string, into any) (exists bool, _ error) {
	text, err := d.readFile(name)
	if isNotExist(err) {
		return false, nil
	}
	if err := cmp.Or(err, json.Unmarshal(text, into)); err != nil {
		return true, errs.New(errs.Corrupt, "cannot read the erasures to repeat from %s: %w; restore the backup again",
			d.Path(name), err).With("file", d.Path(name))
	}
	return true, nil
}

// RestoreID returns the idempotency key of the repeated erasures, which is the same after a crash.
func (d *Dir) RestoreID() string {
	return "restore-" + strconv.FormatUint(d.Identity().Incarnation, 16)
}

// ClearUndone records that the work is done.
func (d *Dir) ClearUndone() error {
	if err := d.removeIfPresent(RestoredOwnersName); err != nil {
		return err
	}
	return d.removeIfPresent(restoredName)
}
