package event

import (
	"bytes"
	"math"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Nodes exchange a transaction's commit, and the part of it that one command decided, in the Protobuf encoding below.
// It is part of the peer protocol. An unknown field is an error, because it might be a condition.

// EncodeTransactionCommit encodes a commit whose Transaction is set.
func EncodeTransactionCommit(commit *Commit) []byte {
	c := wire.Write(make([]byte, 0, commit.Bytes+commit.NumChecked()*stateOverhead))
	commit.transactionFields(&c)
	return c.Bytes()
}

// DecodeTransactionCommit decodes and validates the output of EncodeTransactionCommit. It does not alias b.
func DecodeTransactionCommit(b []byte, lim *limits.Limits) (*Commit, error) {
	c := wire.Read(bytes.Clone(b), wire.Options{Share: true, MaxElements: 16 * (lim.CommitEvents + lim.CommitStreams), Unknown: func(string, int, int) error {
		return errs.New(errs.Unsupported, "a forwarded transaction has a field that this version does not support; nothing was written, upgrade this node")
	}})
	commit := &Commit{Transaction: &Transaction{}}
	if commit.transactionFields(&c); errs.CodeOf(c.Err()) == errs.Unsupported {
		return nil, c.Err()
	}
	if c.Err() != nil || !commit.isWellFormed() {
		return nil, errs.New(errs.Invalid, "a forwarded transaction is malformed; nothing was written; check that the nodes run compatible versions")
	}
	return commit, commit.MeasureTransaction(lim)
}

// isWellFormed reports whether a decoded commit of a transaction has the structure on which the shard relies.
func (c *Commit) isWellFormed() bool {
	t := c.Transaction
	for i := range c.NumChecked() {
		s, written := c.Checked(i), i < len(c.Streams)
		switch {
		case topicProblem(s.Topic, maxTopicBytes) != nil && !s.HoldsActions(), s.Expect.Kind > Exact, written != (len(s.Events) > 0):
			return false
		case len(s.EarlierStates) > 0 && (s.State == nil || len(s.EarlierStates) != len(s.Events)-1):
			return false
		}
	}
	if slices.ContainsFunc(t.Results, func(r Result) bool { return r.Events < 0 || r.Events > math.MaxInt32 }) {
		return false
	}
	return len(c.CommandID) > 0 && c.Request != nil && c.NumChecked() > 0 && len(t.Results) <= MaxTransactionCommands &&
		!slices.ContainsFunc(t.Streams, func(i int) bool { return i < 0 || i >= c.NumChecked() })
}

// transactionFields encodes or decodes the commit of a transaction.
func (c *Commit) transactionFields(w *wire.Codec) {
	var digest []byte
	if c.Request != nil {
		digest = c.Request[:]
	}
	for t := c.Transaction; w.Fields("transaction"); {
		w.Data(1, &c.CommandID)
		w.Data(2, &digest)
		for i := 0; w.Open(3, i < len(c.Streams)); i++ {
			wire.Item(w, &c.Streams, i).fields(w)
			w.Close()
		}
		for i := 0; w.Open(4, i < len(c.Guards)); i++ {
			wire.Item(w, &c.Guards, i).fields(w)
			w.Close()
		}
		for i := 0; w.Open(5, i < len(t.Results)); i++ {
			for stream, result := wire.Item(w, &t.Streams, i), wire.Item(w, &t.Results, i); w.Fields("command"); {
				if wire.Number(w, 1, stream); w.Open(2, true) {
					result.Fields(w)
					w.Close()
				}
			}
			w.Close()
		}
	}
	if w.Reading() && len(digest) == len(c.Request) {
		c.Request = (*[32]byte)(digest)
	}
}

// fields encodes or decodes a stream or a guard of a transaction.
func (a *Append) fields(w *wire.Codec) {
	var events [][]byte
	for i := range a.Events {
		events = append(events, a.Events[i].Bytes)
	}
	var revision uint64 // a snapshot's revision follows from its index
	for w.Fields("stream") {
		w.Data(1, &a.Topic)
		w.Data(2, &a.Key)
		wire.Number(w, 3, &a.Expect.Kind)
		wire.Number(w, 4, &a.Expect.Revision)
		w.Data(5, &a.ExpectedID)
		w.List(6, &events)
		if w.Open(7, a.State != nil) {
			wire.State(w, wire.Made(w, &a.State), &revision)
			w.Close()
		}
		for i := 0; w.Open(8, i < len(a.EarlierStates)); i++ {
			wire.State(w, wire.Item(w, &a.EarlierStates, i), &revision)
			w.Close()
		}
		ClaimsField(w, 9, &a.Claims)
	}
	for _, b := range events[len(a.Events):] { // only when decoding
		id, typ, err := eventwire.ViewEvent(b)
		if err != nil || len(id) == 0 || len(typ) == 0 {
			w.Fail(wire.ErrMalformed)
		}
		a.Events = append(a.Events, Prepared{ID: id, Type: typ, Bytes: b})
	}
}
