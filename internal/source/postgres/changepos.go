package postgres

import "time"

// changePos is the position of a change in the replication stream.
type changePos struct {
	lsn  LSN
	time time.Time
	xid  uint32 // transaction ID
}

func (p *changePos) String() string  { return p.lsn.String() }
func (p *changePos) When() time.Time { return p.time }
