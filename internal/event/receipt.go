package event

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Inbox is the system topic that holds receipts, in the shard of the entity that received the commands. The newest
// event of each stream is current; see package inbox.
const Inbox = "@inbox"

// receiptType is the type of the events in the Inbox topic.
const receiptType = "receipt"

// Receipt is a conditional append of one event to the Inbox topic. It is always the last stream of its commit.
type Receipt struct {
	// Key is the key of the stream, and Expected the revision that it must have.
	Key      string
	Expected uint64
	// ID and Data are the event's ID and its JSON payload.
	ID   string
	Data []byte
	// NotBefore is the value for Commit.NotBefore.
	NotBefore int64
}

// Commit returns a commit that writes only the receipt. To store it with a decision, pass the result to Commit.With.
func (r *Receipt) Commit() *Commit {
	e := &Event{ID: r.ID, Type: receiptType, ContentType: "application/json", Data: r.Data}
	c := NewSystem(Inbox, r.Key, Expect{Kind: Exact, Revision: r.Expected}, e, nil)
	c.NotBefore = r.NotBefore
	return c
}

// IsReceipt reports whether the append writes a receipt.
func (s *Append) IsReceipt() bool { return string(s.Topic) == Inbox }

// Receipt returns the receipt that the commit writes, or nil.
func (c *Commit) Receipt() *Receipt {
	if len(c.Streams) == 0 || !c.Streams[len(c.Streams)-1].IsReceipt() {
		return nil
	}
	s := &c.Streams[len(c.Streams)-1]
	_, _, data := eventwire.ViewPayload(s.Events[0].Bytes)
	return &Receipt{Key: string(s.Key), Expected: s.Expect.Revision, ID: string(s.Events[0].ID), Data: data, NotBefore: c.NotBefore}
}

// IsReceiptConflict reports whether err means that a commit was refused because another receipt was written first.
func IsReceiptConflict(err error) bool {
	return errs.CodeOf(err) == errs.Conflict && errs.As(err).Details["topic"] == Inbox
}
