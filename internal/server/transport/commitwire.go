package transport

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// forwardCall mirrors the ForwardCall message, which carries either a commit or a command.
type forwardCall struct {
	id      uint64
	shard   uint32
	timeout time.Duration // 0 means no timeout
	commit  *event.Commit // set when encoding
	request []byte        // set when decoding: a gesta.v1.AppendRequest that aliases the frame
	// Parts of the commit other than its events.
	digest         []byte         // digest of the command's request, which detects a reused command ID
	reply          *event.Payload // the entity handler's response, stored with the commit
	state          *event.State   // snapshot after the last event
	states         []event.State  // snapshots after each event except the last
	claims         *event.Claims  // unique values of the first stream's entity
	expectedID     []byte         // required ID of the event at the first stream's expected revision
	recreateTopics [][]byte       // topics whose deleted streams the commit may recreate
	receipt        *event.Receipt // the commit's last stream, which an AppendRequest cannot express
	actions        []event.Append // the streams that hold actions, likewise

	transaction []byte // non-nil if the commit is a transaction's, in which case it replaces all other parts

	caller string // the via, callerSeparator and the subject; it applies to a transaction too

	command []byte // non-nil if the call is an entity command instead of a commit
	err     error  // set if this call, but not the frame, is malformed
}

// callerSeparator cannot occur in the names that a via contains.
const callerSeparator = "\n"

// fields encodes or decodes the message, depending on the direction of c.
func (w *forwardCall) fields(c *wire.Codec) {
	for c.Fields("forwarded commit") {
		wire.Number(c, 1, &w.id)
		uint32Field(c, 2, &w.shard)
		if w.commit != nil {
			c.OpenAbout(3, w.commit.Bytes)
			appendCommit(c, w.commit)
			c.Close()
		}
		c.Part(3, &w.request)
		wire.Number(c, 4, &w.timeout)
		c.Text(5, &w.caller)
		c.Part(6, &w.digest)
		payloadField(c, 7, &w.reply)
		stateField(c, 8, &w.state)
		c.Data(9, &w.expectedID)
		c.Part(10, &w.command)
		c.List(11, &w.recreateTopics)
		for i := 0; c.Open(12, i < len(w.states)); i++ {
			stateFields(c, wire.Item(c, &w.states, i))
			c.Close()
		}
		receiptField(c, 13, &w.receipt)
		for i := 0; c.Open(14, i < len(w.actions)); i++ {
			actionFields(c, wire.Item(c, &w.actions, i))
			c.Close()
		}
		c.Part(15, &w.transaction)
		event.ClaimsField(c, 16, &w.claims)
	}
}

// encodeForwardRequest encodes a batch as a ForwardRequest. A call whose deadline has passed gets the minimum timeout,
// so that the peer still reports its outcome.
func encodeForwardRequest(batch []*outgoingCall, size int, now time.Time) rpc.Encoded {
	b := newFrame(size)
	var w forwardCall // reused for all calls, because it escapes to the heap
	for _, p := range batch {
		w = forwardCall{id: p.id}
		if !p.deadline.IsZero() {
			w.timeout = max(1, p.deadline.Sub(now))
		}
		p.fill(&w)
		c := wire.Write(*b)
		c.OpenAbout(1, p.size)
		w.fields(&c)
		c.Close()
		*b = c.Bytes()
	}
	return encoded(b)
}

// appendCommit encodes a commit as a gesta.v1.AppendRequest. Events are copied unchanged. Actions and a
// receipt are omitted.
func appendCommit(c *wire.Codec, commit *event.Commit) {
	for i := range commit.Streams {
		s := &commit.Streams[i]
		if s.IsReceipt() || s.HoldsActions() {
			continue
		}
		size := len(s.Topic) + len(s.Key)
		for j := range s.Events {
			size += len(s.Events[j].Bytes) + 2
		}
		c.BeginStream(unsafeString(s.Topic), unsafeString(s.Key), s.Expect.ToProto(), size)
		c.BeginAt(s.FirstRevision)
		for j := range s.Events {
			c.Part(4, &s.Events[j].Bytes)
		}
		c.Close()
	}
	for i := range commit.Guards {
		g := &commit.Guards[i]
		c.Guard(unsafeString(g.Topic), unsafeString(g.Key), g.Expect.ToProto())
	}
	for i := range commit.Conditions {
		commit.Conditions[i].Write(c)
	}
	c.EndAppend(unsafeString(commit.CommandID), commit.NoCreate, false)
}

// unsafeString returns b as a string without copying. The bytes must not be modified afterward.
func unsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// maxCallsPerFrame limits the calls in a frame, because each uses memory in addition to its bytes.
const maxCallsPerFrame = 65_536

// splitCalls splits a ForwardRequest into its calls, which alias b.
func splitCalls(b []byte, calls []forwardCall) ([]forwardCall, error) {
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		switch {
		case !ok:
			return calls, malformed("a message")
		case !f.Is(1, wire.Bytes):
			return calls, errs.New(errs.Unsupported,
				"a message with forwarded commits has a field that this version does not support; upgrade this node")
		case len(calls) == maxCallsPerFrame:
			return calls, errs.New(errs.TooLarge, "a peer forwarded more than %d commits in one message, which exceeds the limit", maxCallsPerFrame)
		}
		calls = append(calls, splitCall(f.Bytes))
		b = rest
	}
	return calls, nil
}

// splitCall decodes one ForwardCall, except for its commit, which stays encoded in request. A failure is stored in the
// result's err field.
func splitCall(b []byte) (w forwardCall) {
	c := wire.Read(b, peerDecodeOptions)
	w.fields(&c)
	if w.err = readError(&c); w.err == nil && w.digest != nil && len(w.digest) != 32 {
		w.err = malformed("a forwarded commit")
	}
	if w.timeout < 0 { // overflowed
		w.timeout = math.MaxInt64
	}
	return w
}

// decodeCommit decodes a forwarded commit, with the same validation as for a client's request.
func (w *forwardCall) decodeCommit(lim *limits.Limits, newID func() string) (*event.Commit, error) {
	c, err := w.decodeContent(lim, newID)
	if err != nil {
		return nil, err
	}
	if via, subject, ok := strings.Cut(w.caller, callerSeparator); ok {
		c.Caller = event.Caller{Subject: subject, Via: via}
	}
	return c, nil
}

// decodeContent decodes the parts of a commit whose encoding differs between transactions and other commits.
func (w *forwardCall) decodeContent(lim *limits.Limits, newID func() string) (*event.Commit, error) {
	if w.err != nil {
		return nil, w.err
	}
	if w.transaction != nil {
		return event.DecodeTransactionCommit(w.transaction, lim)
	}
	if r := w.receipt; r != nil && (r.Key == "" || r.ID == "" || len(r.Key)+len(r.ID)+len(r.Data) > maxReceiptBytes) {
		return nil, malformed("a receipt")
	}
	if len(w.request) == 0 && (w.receipt != nil || len(w.actions) > 0) {
		c := new(event.Commit)
		return c, w.attachSystemStreams(c, lim)
	}
	c, err := event.DecodeAppendRequest(w.request, lim, newID)
	if err == nil {
		err = w.attachSystemStreams(c, lim)
	}
	if err != nil {
		return nil, err
	}
	return c, w.attachExtras(c, lim)
}

// attachSystemStreams adds the call's actions and its receipt to a commit.
func (w *forwardCall) attachSystemStreams(c *event.Commit, lim *limits.Limits) (err error) {
	for i := range w.actions {
		s := &w.actions[i]
		same := func(o event.Append) bool { return bytes.Equal(o.Key, s.Key) && bytes.Equal(o.Topic, s.Topic) }
		if i == maxActionStreams || !s.HoldsActions() || len(s.Key) == 0 || len(s.Events) == 0 || slices.ContainsFunc(w.actions[:i], same) {
			return malformed("an action")
		}
		for j := range s.Events {
			e := &s.Events[j]
			if e.ID, e.Type, err = eventwire.ViewEvent(e.Bytes); err != nil || len(e.ID) == 0 || len(e.Type) == 0 {
				return malformed("an action")
			}
			c.Bytes += len(e.Bytes)
		}
	}
	if c.Streams = append(c.Streams, w.actions...); c.Bytes > lim.CommitBytes {
		return errTooLarge("commit", c.Bytes, "commit_bytes", lim.CommitBytes)
	}
	if w.receipt != nil {
		c.With(w.receipt.Commit())
	}
	return nil
}

// maxActionStreams limits the streams with actions in a forwarded commit.
const maxActionStreams = 1024

// maxReceiptBytes limits the key, ID and data of a forwarded receipt together.
const maxReceiptBytes = limits.KiB

// attachExtras adds the call's digest, reply and snapshots to a commit, and checks their size limits.
func (w *forwardCall) attachExtras(c *event.Commit, lim *limits.Limits) error {
	if w.digest != nil {
		digest := [32]byte(w.digest)
		c.Request = &digest
	}
	s := &c.Streams[0]
	s.ExpectedID, c.RecreateTopics, c.Reply, s.State = w.expectedID, append(c.RecreateTopics, w.recreateTopics...), w.reply, w.state
	s.Claims = w.claims
	if c.Reply != nil {
		if n := len(c.Reply.Data); n > lim.ReplyBytes {
			return errTooLarge("reply", n, "reply_bytes", lim.ReplyBytes)
		}
		c.Bytes += len(c.Reply.Data)
	}
	if s.State != nil {
		if n := len(s.State.Data); n > lim.StateBytes {
			return errTooLarge("state", n, "state_bytes", lim.StateBytes)
		}
		c.Bytes += len(s.State.Data)
	}
	return w.attachEarlierStates(c, lim)
}

// attachEarlierStates adds the snapshots after each event except the last to a commit, and checks their number and
// sizes.
func (w *forwardCall) attachEarlierStates(c *event.Commit, lim *limits.Limits) error {
	if len(w.states) == 0 {
		return nil
	}
	s := &c.Streams[0]
	if s.State == nil || len(w.states) != len(s.Events)-1 {
		return malformed("a forwarded commit")
	}
	for i := range w.states {
		if n := len(w.states[i].Data); n > lim.StateBytes {
			return errTooLarge("state", n, "state_bytes", lim.StateBytes)
		}
	}
	s.EarlierStates = w.states
	c.Bytes += s.EarlierStatesBytes()
	return nil
}

// errTooLarge returns the error for a part of a commit, named by what, whose n bytes exceed the configured limit of
// that name.
func errTooLarge(what string, n int, limit string, maxBytes int) error {
	return errs.New(errs.TooLarge, "%s has %d bytes, exceeding the %s limit of %d", what, n, limit, maxBytes).With("limit", limit)
}
