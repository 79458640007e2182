package postgres

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

// LSN is a log sequence number, a position in the server's write-ahead log (WAL).
type LSN uint64

func (l LSN) String() string { return string(l.append(nil)) }

// append appends the LSN in PostgreSQL's notation, for example 16/B374D848.
func (l LSN) append(to []byte) []byte {
	from := len(to)
	to = strconv.AppendUint(append(strconv.AppendUint(to, uint64(l>>32), 16), '/'), uint64(uint32(l)), 16)
	for i, c := range to[from:] {
		if c >= 'a' {
			to[from+i] = c - 'a' + 'A'
		}
	}
	return to
}

// MarshalText implements encoding.TextMarshaler with PostgreSQL's notation.
func (l LSN) MarshalText() ([]byte, error) { return l.append(nil), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *LSN) UnmarshalText(b []byte) error {
	var high, low uint32
	if n, err := fmt.Sscanf(string(b), "%X/%X", &high, &low); err != nil || n != 2 {
		return fmt.Errorf("invalid LSN %q", b)
	}
	*l = LSN(high)<<32 | LSN(low)
	return nil
}

// checkpoint is the checkpoint of a PostgreSQL source. It is stored in the log as JSON.
type checkpoint struct {
	// System and Timeline identify the history of the upstream database.
	System   string `json:"system,omitempty"`
	Timeline uint32 `json:"timeline,omitempty"`
	// Slot is written before the slot is created, so a slot of this name is known to belong to this source.
	Slot string `json:"slot,omitempty"`
	// At is a position between two WAL records. All transactions that end at or before it have been captured. It is 0
	// until the slot exists.
	At LSN `json:"at,omitempty"`
	// Part is the progress within a transaction that is split into several commits.
	Part *part `json:"part,omitempty"`
	// Tables holds the state of the captured tables, by name.
	Tables map[string]*tableState `json:"tables,omitempty"`
	// Lineages track the columns of tables that have excluded columns, by table OID.
	Lineages map[string]*lineage `json:"lineages,omitempty"`
	// SnapshotStarts holds, by table name, the end offset of the Gesta log at the start of the table's snapshot. When
	// the snapshot completes, rows without an event after that offset no longer exist upstream and are deleted. It is
	// set only for tables that already had rows in the log.
	SnapshotStarts map[string]uint64 `json:"began,omitempty"`
	// Snapshots describes, by table name, the latest snapshots of the tables without a key or a replica identity.
	Snapshots map[string]*lastSnapshot `json:"snapshots,omitempty"`
	// Patterns is a digest of the source's table patterns, if it has any and skips the existing rows.
	Patterns string `json:"patterns,omitempty"`
	// Guarded is set during the snapshots that follow a new slot, which may belong to the wrong database.
	Guarded bool `json:"guarded,omitempty"`
	// Resume is the recovery mode requested after a gap.
	Resume string `json:"resume,omitempty"`
	// ConfirmExclusions is set by source.ConfirmExclusions, and removed by the next feed.
	ConfirmExclusions bool `json:"confirm_exclusions,omitempty"`
}

// The values of Resume; see source.Resync and source.Accept.
const (
	resumeResync = "resync"
	resumeAccept = "accept"
)

// part is a position within a transaction: the LSN of its commit record and the number of its changes that are in the
// log.
type part struct {
	Commit  LSN    `json:"commit"`
	Changes uint64 `json:"changes"`
	Number  int    `json:"number"` // number of the part
}

// parseCheckpoint decodes a checkpoint. An empty one belongs to a new source.
func parseCheckpoint(at []byte) (p checkpoint, err error) {
	if len(at) == 0 {
		return p, nil
	}
	if err = json.Unmarshal(at, &p); err == nil && p.Slot == "" && p.At != 0 {
		err = errors.New("the replication slot name is missing")
	}
	if err != nil {
		return p, fmt.Errorf("cannot decode the source checkpoint: %w", err)
	}
	return p, nil
}

// positionPatch returns the checkpoint update for a position between two transactions.
func positionPatch(to LSN) json.RawMessage {
	return append(to.append(append(make([]byte, 0, 32), `{"at":"`...)), `"}`...)
}
