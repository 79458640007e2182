package entitytest

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
)

// The server's default limits on a transaction.
const (
	maxTransactionCommands = 32
	maxCommitStreams       = 256
	maxCommitEvents        = 4096
	maxCommitBytes         = 4 << 20
)

// commit describes the streams that a server would write or guard for a transaction.
type commit map[streamID]*stream

// streamID identifies an entity's own stream or, if another field is set, one that holds its actions.
type streamID struct {
	owner   address
	target  address // of commands that are sent at once
	timer   string  // the name of a timer
	unnamed int     // distinguishes the timers without a name
}

// stream is what a commit adds to one stream.
type stream struct {
	events, bytes int
	deleted       bool
}

// stream returns a stream of the commit, and adds it if necessary.
func (c commit) stream(id streamID) *stream {
	if c[id] == nil {
		c[id] = &stream{}
	}
	return c[id]
}

// addActions adds the actions of an entity. Of several actions on one timer, only the last is stored.
func (c commit) addActions(owner address, actions []handling.Action) {
	for _, a := range actions {
		id, bytes := streamID{owner: owner, timer: a.Name}, 0
		if a.Send != nil {
			bytes = len(a.Send.Payload.Data)
		}
		switch {
		case a.Send != nil && a.Send.At == 0:
			id.target = address{a.Send.Kind, a.Send.Key}
		case a.Name == "":
			id.unnamed = len(c)
		default:
			delete(c, id)
		}
		s := c.stream(id)
		s.events, s.bytes = s.events+1, s.bytes+bytes
	}
}

// checkLimits returns the error with which a server would refuse the commit, or nil.
func (c commit) checkLimits() error {
	events, bytes := 0, 0
	for _, s := range c {
		events, bytes = events+s.events, bytes+s.bytes
	}
	return cmp.Or(checkLimit("commit_streams", len(c), maxCommitStreams), checkLimit("commit_events", events, maxCommitEvents), checkLimit("commit_bytes", bytes, maxCommitBytes))
}

// checkLimit returns an error if n exceeds the named limit.
func checkLimit(limit string, n, maximum int) error {
	if n <= maximum {
		return nil
	}
	return &client.Error{
		Code: client.CodeTooLarge, Message: fmt.Sprintf("the transaction exceeds the %s limit of %d with %d; use several transactions or a saga", limit, maximum, n),
		Details: map[string]string{"limit": limit, "max": strconv.Itoa(maximum)},
	}
}
