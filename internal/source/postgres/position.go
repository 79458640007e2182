package postgres

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

// LSN is a place in the server's write-ahead log.
type LSN uint64

func (l LSN) String() string { return string(l.append(nil)) }

// append writes the form that PostgreSQL has: 16/B374D848.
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

// MarshalText gives the form that PostgreSQL writes.
func (l LSN) MarshalText() ([]byte, error) { return l.append(nil), nil }

// UnmarshalText reads it.
func (l *LSN) UnmarshalText(b []byte) error {
	var high, low uint32
	if n, err := fmt.Sscanf(string(b), "%X/%X", &high, &low); err != nil || n != 2 {
		return fmt.Errorf("invalid LSN %q", b)
	}
	*l = LSN(high)<<32 | LSN(low)
	return nil
}

// position is the cursor of a source. It names the history that it belongs to.
type position struct {
	// System and Timeline are the history of the other database.
	System   string `json:"system,omitempty"`
	Timeline uint32 `json:"timeline,omitempty"`
	// Slot is written before the slot is made, so a slot of this name is then known to be ours.
	Slot string `json:"slot,omitempty"`
	// At is a place between two records: of all transactions that end up to there, nothing is missing. 0: there is no slot yet.
	At LSN `json:"at,omitempty"`
	// Part is where a transaction goes on that comes in parts.
	Part *part `json:"part,omitempty"`
	// Tables are those that are captured, by name.
	Tables map[string]*mark `json:"tables,omitempty"`
	// Lineages track the columns of tables that have excluded columns, by table OID.
	Lineages map[string]*lineage `json:"lineages,omitempty"`
	// Began are the offsets in the log at which the readings of tables began that the log had rows of before.
	Began map[string]uint64 `json:"began,omitempty"`
	// Resume is how to go on after a gap.
	Resume string `json:"resume,omitempty"`
	// ConfirmExclusions is set by capture.ConfirmExclusions, and removed by the next feed.
	ConfirmExclusions bool `json:"confirm_exclusions,omitempty"`
}

// The values of Resume: see capture.Resync and capture.Accept.
const (
	resumeResync = "resync"
	resumeAccept = "accept"
)

// part is a place within a transaction: its commit record, and how many of its changes the log has.
type part struct {
	Commit  LSN    `json:"commit"`
	Changes uint64 `json:"changes"`
	Number  int    `json:"number"` // of the part
}

func readPosition(at []byte) (p position, err error) {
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

// moved is the patch of a place between two transactions.
func moved(to LSN) json.RawMessage {
	return append(to.append(append(make([]byte, 0, 32), `{"at":"`...)), `"}`...)
}
