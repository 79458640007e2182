package mysql

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

type patch = cdc.Patch

// checkpoint is the checkpoint of a MySQL source. It is stored in the log as JSON.
type checkpoint struct {
	// Kind is mysql or mariadb. It is empty until the source has connected.
	Kind string `json:"kind,omitempty"`
	// At holds the captured transactions, by source ID.
	At map[string]string `json:"at,omitempty"`
	// Newest is the last captured transaction. It detects a server that was reset and has reused its GTID.
	Newest *commitStamp `json:"newest,omitempty"`
	// Part is the progress within a transaction that is split into several commits.
	Part *part `json:"part,omitempty"`
	// Prepared lists the prepared, unresolved XA transactions by XID. Their rows are read again after a restart.
	Prepared map[string]preparedTxn `json:"held,omitempty"`
	// Tables holds the state of the captured tables, by name.
	Tables map[string]*tableState `json:"tables,omitempty"`
	// DroppedKeys holds the key history of the tables that were dropped before their snapshots had completed, by name.
	DroppedKeys map[string]keyHistory `json:"dropped_keys,omitempty"`
	// Lineages track the columns of tables that have excluded columns, by name.
	Lineages map[string]*lineage `json:"lineages,omitempty"`
	// SnapshotStarts holds, by table name, the end offset of the Gesta log at the start of the table's snapshot. When
	// the snapshot completes, rows without an event after that offset no longer exist upstream and are deleted. It is
	// set only for tables that already had rows in the log.
	SnapshotStarts map[string]uint64 `json:"began,omitempty"`
	// Resume is the recovery mode requested after a gap.
	Resume string `json:"resume,omitempty"`
	// ConfirmExclusions is set by source.ConfirmExclusions, and removed by the next feed.
	ConfirmExclusions bool `json:"confirm_exclusions,omitempty"`
	// ConfirmedAt is the server's GTID set at the latest confirmation, which covers the new columns up to there.
	ConfirmedAt string `json:"confirmed_at,omitempty"`
}

// The values of Resume; see source.Resync and source.Accept.
const (
	resumeResync = "resync"
	resumeAccept = "accept"
)

// commitStamp identifies a transaction and its commit time, in Unix microseconds. Previous has the same meaning as in
// preparedTxn.
type commitStamp struct {
	GTID     string `json:"gtid"`
	Time     int64  `json:"time"`
	Previous string `json:"behind,omitempty"`
}

// part is a position within a transaction: the number of its rows from captured tables that are in the log.
type part struct {
	GTID   string `json:"gtid"`
	Rows   uint64 `json:"rows"`
	Number int    `json:"number"` // number of the part
	// Inexact reports that Rows was counted for a different set of tables, so rows may be skipped or repeated.
	Inexact bool `json:"inexact,omitempty"`
	// Added lists the tables that were first found when the source resumed here. Rows may or may not count their rows.
	// The next part removes the list, because nil is null in its merge patch.
	Added []string `json:"added"`
}

// preparedTxn is an XA transaction that is prepared but not yet committed or rolled back. Previous is set only for
// MariaDB. It is the server ID and sequence number of the preceding transaction in the same domain, such as 1-269, from
// which the stream must restart to read this transaction again.
type preparedTxn struct {
	GTID     string `json:"gtid"`
	Previous string `json:"behind,omitempty"`
	// Since is when it was prepared, in Unix seconds.
	Since int64 `json:"since"`
	// Emitted is true if the transaction's rows are already in the log, so that only its XA COMMIT remains to be read.
	Emitted bool `json:"given,omitempty"`
}

// parseCheckpoint decodes a checkpoint. An empty one belongs to a new source.
func parseCheckpoint(at []byte) (p checkpoint, err error) {
	if len(at) == 0 {
		return p, nil
	}
	if err = json.Unmarshal(at, &p); err != nil {
		return p, fmt.Errorf("cannot decode the source checkpoint: %w", err)
	}
	return p, nil
}

func (p *checkpoint) mariadb() bool { return p.Kind == kindMariaDB }

const kindMySQL, kindMariaDB = "mysql", "mariadb"

// gtids returns the captured transactions.
func (p *checkpoint) gtids() (gtids, error) {
	s := gtids{p.mariadb(), map[string]sequenceNumbers{}}
	return s, s.read(p.At)
}

// changePos is the position of a change in the binlog.
type changePos struct {
	gtid gtid
	time time.Time
	// seen is the transaction that makes the change visible. For an XA transaction, that is its commit.
	seen gtid
	// notes collects the merger's notes until an XA transaction is resolved. It is nil for other transactions.
	notes *[]note
}

func (p *changePos) String() string  { return p.gtid.String() }
func (p *changePos) Time() time.Time { return p.time }

// appendPositionPatch appends the most common checkpoint patch, which advances a single source ID.
func appendPositionPatch(to []byte, s gtids, sourceID string, newest *commitStamp) []byte {
	to = append(append(append(to, `{"at":{"`...), sourceID...), `":"`...)
	to = append(s.bySource[sourceID].append(to), `"},"newest":{"gtid":"`...)
	to = append(append(to, newest.GTID...), `","time":`...)
	to = strconv.AppendInt(to, newest.Time, 10)
	if newest.Previous != "" {
		to = append(append(append(to, `,"behind":"`...), newest.Previous...), '"')
	}
	return append(to, "}}"...)
}
