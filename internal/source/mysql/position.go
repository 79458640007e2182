package mysql

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

type patch = cdc.Patch

// position is the cursor of a source. It names the history that it belongs to.
type position struct {
	// Kind is mysql or mariadb; empty: nothing was reached yet.
	Kind string `json:"kind,omitempty"`
	// At are the transactions of which nothing is missing, by what counts them.
	At map[string]string `json:"at,omitempty"`
	// Newest is the last of them. Servers that were reset give its number again, to another one.
	Newest *stamp `json:"newest,omitempty"`
	// Part is where a transaction goes on that comes in parts.
	Part *part `json:"part,omitempty"`
	// Held are XA transactions that are prepared, and not decided, by their names. Their rows come again.
	Held map[string]held `json:"held,omitempty"`
	// Tables are those that are captured, by name.
	Tables map[string]*mark `json:"tables,omitempty"`
	// Lineages track the columns of tables that have excluded columns, by name.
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

// stamp is a transaction with its time, and where MariaDB's domain was before it.
type stamp struct {
	GTID   string `json:"gtid"`
	Time   int64  `json:"time"`
	Behind string `json:"behind,omitempty"`
}

// part is a place within a transaction: how many rows of captured tables the log has.
type part struct {
	GTID   string `json:"gtid"`
	Rows   uint64 `json:"rows"`
	Number int    `json:"number"` // of the part
}

// held is an XA transaction, and where MariaDB's domain was before it.
type held struct {
	GTID   string `json:"gtid"`
	Behind string `json:"behind,omitempty"`
	// Since is when it was prepared, in seconds.
	Since int64 `json:"since"`
	// Given: the log has its rows, and only its commit is to come.
	Given bool `json:"given,omitempty"`
}

func readPosition(at []byte) (p position, err error) {
	if len(at) == 0 {
		return p, nil
	}
	if err = json.Unmarshal(at, &p); err != nil {
		return p, fmt.Errorf("cannot decode the source checkpoint: %w", err)
	}
	return p, nil
}

func (p *position) mariadb() bool { return p.Kind == kindMariaDB }

const kindMySQL, kindMariaDB = "mysql", "mariadb"

// gtids are the transactions of which nothing is missing.
func (p *position) gtids() (gtids, error) {
	s := gtids{p.mariadb(), map[string]numbers{}}
	return s, s.read(p.At)
}

// place is where in the binlog a change stands.
type place struct {
	gtid gtid
	time time.Time
	// seen is the transaction from which on others see the change: of an XA transaction, its commit.
	seen gtid
	// notes are what is to be known of rows that were read, when the transaction is decided; nil: it is.
	notes *[]note
}

func (p *place) String() string  { return p.gtid.String() }
func (p *place) When() time.Time { return p.time }

// appendMoved writes the most frequent patch: one transaction more.
func appendMoved(to []byte, s gtids, sourceConfig string, newest *stamp) []byte {
	to = append(append(append(to, `{"at":{"`...), sourceConfig...), `":"`...)
	to = append(s.of[sourceConfig].append(to), `"},"newest":{"gtid":"`...)
	to = append(append(to, newest.GTID...), `","time":`...)
	to = strconv.AppendInt(to, newest.Time, 10)
	if newest.Behind != "" {
		to = append(append(append(to, `,"behind":"`...), newest.Behind...), '"')
	}
	return append(to, "}}"...)
}
