package postgres

import "time"

// changePos is the position of a change in the replication stream.
type place struct {
	lsn  LSN
	time time.Time
	xid  uint32 // transaction ID
}

func (p *place) String() string  { return p.lsn.String() }
func (p *place) When() time.Time { return p.time }
