package inbox

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Target identifies the entity that receives a command.
type Target struct{ Kind, Key string }

// Store provides access to the receipts in the shard of a target.
type Store interface {
	// Newest returns the revision and data of the newest receipt in a stream, or revision 0. It is linearizable.
	Newest(ctx context.Context, to Target, key string) (revision uint64, data []byte, err error)
	// Append writes a commit that ends with a receipt and has no events of the target.
	Append(ctx context.Context, to Target, c *event.Commit) error
}

// Sequence orders the commands of one sender. It identifies the event that caused the command. The recorded time comes
// first, because revisions can repeat after a restore.
type Sequence struct {
	Recorded int64  `json:"recorded"`
	Revision uint64 `json:"revision"`
}

// compare orders sequences.
func (s Sequence) compare(o Sequence) int {
	return cmp.Or(cmp.Compare(s.Recorded, o.Recorded), cmp.Compare(s.Revision, o.Revision))
}

// Fence identifies the leader that sends a command. Terms are comparable only within one epoch, which must change when
// the sender's shard is restored.
type Fence struct {
	Epoch int64  `json:"epoch,omitempty"`
	Term  uint64 `json:"term"`
}

// Command is one command to deliver.
type Command struct {
	// Sender identifies an ordered series of commands.
	Sender   []byte
	To       Target
	Sequence Sequence
	Fence    Fence
	// Late is set if the command was refused and later commands of its pair may have been delivered since. It then has
	// a stream of its own, and every further attempt must be late too.
	Late bool
	// Parks is set if the sender keeps the refused commands that it moves past, in order to deliver them late.
	Parks bool
	// Final is set if the first refusal that is recorded ends the command. It excludes Late and Parks, and needs no
	// Fence.
	Final bool
	// OnRefusal, if not nil, returns a commit to store atomically with the receipt of a refusal, or nil.
	OnRefusal func(err error) *event.Commit
	// Execute makes one attempt, and reports whether it stored the receipt together with the decision's events.
	Execute func(ctx context.Context, r *event.Receipt) (stored bool, err error)
	// IsRefusal reports whether an error of Execute is one after which the sender may give up on the command.
	IsRefusal func(err error) bool
}

// receipt is the data of an event in the @inbox topic.
type receipt struct {
	Sequence
	Fence
	Refused bool `json:"refused,omitempty"`
}

// ReasonReceipt is the value of the error detail "reason" if a command's receipt could not be read or written. The
// command may have taken effect, and must be delivered again.
const ReasonReceipt = "receipt"

// maxConflicts limits how often one delivery starts again because other attempts have written receipts.
const maxConflicts = 8

// Deliver executes a command unless its pair's receipt shows that it is complete. It returns nil if the command has
// been accepted, if the sender had already moved past it, or if it is final and another attempt has recorded its
// refusal. Otherwise it returns the error of Execute, or an errs.Unavailable error with ReasonReceipt.
func Deliver(ctx context.Context, s Store, c *Command) error {
	key := streamKey(c.Sender, c.To)
	if c.Late {
		last, _, err := newest(ctx, s, c.To, key)
		if err != nil || last.Sequence == c.Sequence && !last.Refused {
			return err
		}
		key = c.lateKey(c.Sequence)
	}
	for range maxConflicts {
		if err := c.attempt(ctx, s, key); !event.IsReceiptConflict(err) {
			return err
		}
	}
	return Unavailable(errors.New("other attempts keep replacing it"))
}

// attempt reads the receipt, executes the command if it is not complete, and records the outcome.
func (c *Command) attempt(ctx context.Context, s Store, key string) error {
	last, revision, err := newest(ctx, s, c.To, key)
	if err != nil {
		return err
	}
	order := last.Sequence.compare(c.Sequence)
	if c.Parks && !c.Late && (order > 0 || last.Refused) {
		if done, err := c.checkParked(ctx, s, &last, order); done || err != nil {
			return err
		}
	}
	switch {
	case c.completedBy(&last):
		return nil
	case order == 0 && last.Epoch == c.Fence.Epoch && last.Term > c.Fence.Term:
		return Unavailable(errors.New("a newer leader has taken over the delivery"))
	}
	stored, outcome := c.Execute(ctx, c.receipt(key, revision, false))
	if stored || event.IsReceiptConflict(outcome) || outcome != nil && !c.IsRefusal(outcome) {
		return outcome
	}
	commit := c.receipt(key, revision, outcome != nil).Commit()
	if outcome != nil && c.OnRefusal != nil {
		if report := c.OnRefusal(outcome); report != nil {
			commit = report.With(commit)
		}
	}
	switch err := s.Append(ctx, c.To, commit); {
	case err == nil:
		return outcome
	case event.IsReceiptConflict(err):
		return err
	default:
		return Unavailable(err)
	}
}

// completedBy reports whether a receipt of the command's stream shows that it needs no further attempt.
func (c *Command) completedBy(r *receipt) bool {
	order := r.Sequence.compare(c.Sequence)
	return order > 0 || order == 0 && (c.Final || !r.Refused)
}

// Done reports whether the pair's receipt shows that a command is complete. Its errors are those of Unavailable.
func Done(ctx context.Context, s Store, c *Command) (bool, error) {
	last, _, err := newest(ctx, s, c.To, streamKey(c.Sender, c.To))
	return err == nil && c.completedBy(&last), err
}

// Invalidate makes the command's attempts that are in flight fail in a store, by repeating the pair's receipt. It writes
// nothing and reports done if the command is complete. Its errors are those of Unavailable.
func Invalidate(ctx context.Context, s Store, c *Command) (done bool, err error) {
	key := streamKey(c.Sender, c.To)
	last, revision, err := newest(ctx, s, c.To, key)
	if err != nil || c.completedBy(&last) {
		return err == nil, err
	}
	repeated := Command{Sequence: last.Sequence, Fence: last.Fence}
	if err := s.Append(ctx, c.To, repeated.receipt(key, revision, last.Refused).Commit()); err != nil {
		return false, Unavailable(err)
	}
	return false, nil
}

// lateKey returns the key of the stream for the late deliveries of one of the pair's commands.
func (c *Command) lateKey(of Sequence) string {
	return streamKey(fmt.Appendf(nil, "%x/%d/%d", c.Sender, of.Recorded, of.Revision), c.To)
}

// checkParked preserves parked commands when a restore rewinds the sender but not the target. The pair's receipt then
// shows only that the sender had moved past the command, and the sender no longer knows that it had parked it. A
// refusal is therefore copied to the command's own stream before the next receipt replaces it.
//
// last is the pair's receipt, and order compares it with the command. done is set if the command needs no attempt.
func (c *Command) checkParked(ctx context.Context, s Store, last *receipt, order int) (done bool, err error) {
	if order == 0 && last.Epoch == c.Fence.Epoch {
		return false, nil // an ordinary retry
	}
	of := c.Sequence
	if order < 0 {
		of = last.Sequence
	}
	key := c.lateKey(of)
	own, revision, err := newest(ctx, s, c.To, key)
	switch {
	case err != nil:
		return false, err
	case order < 0 && revision == 0:
		refused := Command{Sequence: last.Sequence, Fence: last.Fence}
		if err = s.Append(ctx, c.To, refused.receipt(key, 0, true).Commit()); err != nil && !event.IsReceiptConflict(err) {
			err = Unavailable(err)
		}
		return false, err
	case order > 0 && own.Refused && own.Epoch != c.Fence.Epoch:
		return true, errs.New(errs.Rejected, "the command was refused and parked before a recovery or restore; replay or skip it").
			With("rejection_code", "parked_before_restore")
	}
	return order == 0 && revision > 0 && !own.Refused, nil // a late delivery was accepted
}

// receipt returns the command's receipt, which follows the given revision of a stream.
func (c *Command) receipt(key string, after uint64, refused bool) *event.Receipt {
	data, _ := json.Marshal(receipt{c.Sequence, c.Fence, refused}) // cannot fail for numbers
	return &event.Receipt{Key: key, Expected: after, ID: rand.Text(), Data: data, NotBefore: c.Sequence.Recorded}
}

// newest returns the newest receipt of a stream and its revision. Both are zero if there is none.
func newest(ctx context.Context, s Store, to Target, key string) (r receipt, revision uint64, err error) {
	revision, data, err := s.Newest(ctx, to, key)
	if err == nil && revision > 0 {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		return r, 0, Unavailable(err)
	}
	return r, revision, nil
}

// Unavailable returns the error for a receipt that could not be read or written.
func Unavailable(cause error) error {
	return errs.New(errs.Unavailable, "cannot read or write the command's receipt: %w", cause).With("reason", ReasonReceipt)
}

// streamKey returns the key of a pair's stream: two 128-bit hashes, so that it reveals neither name and streams can be
// listed by sender. The second hash includes the sender, so that the streams of one target cannot be linked. Keys are
// stored, so their definition must never change.
func streamKey(sender []byte, to Target) string {
	from := sha256.Sum256(sender)
	name := binary.AppendUvarint(from[:len(from):len(from)], uint64(len(to.Kind)))
	target := sha256.Sum256(append(append(name, to.Kind...), to.Key...))
	return base64.RawURLEncoding.EncodeToString(from[:16]) + "." + base64.RawURLEncoding.EncodeToString(target[:16])
}
