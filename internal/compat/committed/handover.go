package committed

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
)

// This file has the state and the routes of handovers, which the package comment describes.

const (
	// handoverKind starts the keys of handovers in documentsTopic.
	handoverKind = "handover"
	typeHandover = "handover.changed"
	// startTimeout leaves a request that cannot fix a position the time to clean up.
	startTimeout = configureTimeout * 2 / 3
)

// HandoverPhase is how far a handover has come.
type HandoverPhase string

// The phases, in order.
const (
	HandoverStarting  HandoverPhase = "starting"  // the source may exist
	HandoverPrepared  HandoverPhase = "prepared"  // the source is paused at a fixed position
	HandoverFinishing HandoverPhase = "finishing" // the import is complete, and the leader adds what it lacks
	HandoverWritten   HandoverPhase = "written"   // the types have all changes up to the source's position
	HandoverDone      HandoverPhase = "done"      // the staging topics are deleted
)

// HandoverRequest is the body of the requests that start and finish a handover.
type HandoverRequest struct {
	MimeType string `json:"mimeType"`
	Data     string `json:"data"`
	// After is the head of Committed's log before the start.
	After uint64 `json:"after,omitempty"`
	CaptureProgress
}

// CaptureProgress is what is known about Committed's ingestable since the start of the handover.
type CaptureProgress struct {
	// Streaming is set if it had no snapshot in progress.
	Streaming bool `json:"streaming,omitempty"`
	// CaughtUp is set if its slot had passed the fixed position, or if it was idle and reported no lag.
	CaughtUp bool `json:"caughtUp,omitempty"`
	// KeptUp is set if it has no slot, and repeatedly reported no lag. Matching changes must confirm that.
	KeptUp bool `json:"keptUp,omitempty"`
}

// HandoverStatus describes a handover.
type HandoverStatus struct {
	Phase HandoverPhase `json:"phase"`
	// Failure is the error that suspends the handover until it is requested again.
	Failure string `json:"failure,omitempty"`
	// Compared is the reason why the tables are compared with the imported rows, if they are.
	Compared string `json:"compared,omitempty"`
	// Matched is set if staged changes were skipped because they equal imported ones.
	Matched bool `json:"matched,omitempty"`
	// Ambiguous is set if the last imported changes repeat, so that their number is uncertain.
	Ambiguous bool `json:"ambiguous,omitempty"`
	// Changes is the number of changes that were added to the imported ones.
	Changes uint64 `json:"changes,omitempty"`
}

// handover is the state of one ingestable's handover. Its JSON form is stored in the log.
type handover struct {
	HandoverStatus
	CaptureProgress
	// Version is the document to store.
	Version version `json:"document"`
	// Staging is the topic that records the progress of writing, and the prefix of the staging topics.
	Staging string `json:"staging"`
	// From is a position before all staged changes, and before the imported ones whose index exceeds After.
	From  string `json:"from"`
	After uint64 `json:"after"`
	// LSN is the end of PostgreSQL's WAL just after the position was fixed.
	LSN string `json:"lsn,omitempty"`

	id       string
	revision uint64
}

func parseHandover(id string, e *eventwire.Recorded) (handover, error) {
	h := handover{id: id, revision: e.Revision}
	err := json.Unmarshal(e.Data, &h)
	if err == nil {
		err = h.Version.parse(document.KindIngestable)
	}
	if err != nil {
		return h, errs.New(errs.Internal, "revision %d of %s in topic %s is invalid: %w", e.Revision, e.Key, e.Topic, err)
	}
	return h, nil
}

// storeHandover stores a handover with a new phase. It returns a conflict if the handover has changed since it was read.
func (s *session) storeHandover(ctx context.Context, h *handover, phase HandoverPhase) error {
	next := *h
	next.Phase = phase
	data, _ := json.Marshal(next) // cannot fail for strings and numbers
	err := s.append(ctx, event.AppendSpec{
		Topic: documentsTopic, Key: handoverKind + "/" + h.id, Expect: expectRevision(h.revision),
		Events: []event.Event{{Type: typeHandover, Data: data}},
	})
	if err == nil {
		h.Phase = phase
		h.revision++
	}
	return err
}

func expectRevision(revision uint64) event.Expect {
	if revision == 0 {
		return event.Expect{Kind: event.None}
	}
	return event.Expect{Kind: event.Exact, Revision: revision}
}

// isOpen reports whether the handover may have a source or staging topics.
func (h handover) isOpen() bool { return h.Phase != "" && h.Phase != HandoverDone }

// isFinishing reports whether the leader is responsible for the handover.
func (h handover) isFinishing() bool {
	return h.Phase == HandoverFinishing || h.Phase == HandoverWritten
}

// stagedType is one type of a handover.
type stagedType struct {
	id, topic, staging string
	fields             map[string]string
}

func (h handover) types() (all []stagedType) {
	for i, t := range h.Version.Ingestable.Topics {
		id := t.Rows.Topic
		fields := withColumns(t.Rows, h.Version.Columns[id]).Fields
		all = append(all, stagedType{id, nameOf(id), fmt.Sprint(h.Staging, ".", i), fields})
	}
	return all
}

func (h handover) from() position.Position {
	from, _ := position.Parse(h.From) // the zero position is the start of the log
	return from
}

// receivesStaged reports whether a handover is writing to a type. Like all captured rows, its entities are stored even
// if they violate the schema.
func (c *catalog) receivesStaged(typeID string) bool {
	for _, h := range c.handovers {
		isWriting := h.Phase == HandoverFinishing && h.Failure == ""
		if isWriting && slices.ContainsFunc(h.types(), func(t stagedType) bool { return t.id == typeID }) {
			return true
		}
	}
	return false
}

// changeHandover runs a change to the request's handover, and returns the resulting status.
func (r *request) changeHandover(change func(*catalog, *handover) error) (any, error) {
	if err := r.gateway.Allow(r.caller, authz.Admin, nil); err != nil {
		return nil, err
	}
	if r.Settings.SafeMode {
		return nil, errs.New(errs.Conflict, "cannot hand over an ingestable while %s", safeModeMessage)
	}
	var h handover
	err := r.withConfigLock(r.ctx, func(c *catalog) error {
		h = c.handovers[r.id()]
		h.id = r.id()
		return change(c, &h)
	})
	return h.HandoverStatus, err
}

func (r *request) postedHandover() (q HandoverRequest, err error) {
	const maxEscapeBytes = int64(len(`\u0000`))
	body, err := r.body(document.MaxBytes*maxEscapeBytes+importOverhead, "request_too_large")
	if err != nil {
		return q, err
	}
	if err := json.Unmarshal(body, &q); err != nil {
		return q, newProblem(http.StatusBadRequest, "invalid_json", "the request body is not a handover: %s", err)
	}
	return q, nil
}

// startHandover fixes the position from which an ingestable will capture, unless an earlier request has.
func startHandover(r *request) (any, error) {
	q, err := r.postedHandover()
	if err != nil {
		return nil, err
	}
	return r.changeHandover(func(c *catalog, h *handover) error {
		if h.Phase == HandoverPrepared && h.Version.Text == q.Data {
			return nil
		}
		if err := r.resetHandover(r.ctx, c, h, q); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(r.ctx, startTimeout)
		defer cancel()
		h.Version.OwnSlot = true
		failure := r.startStaging(ctx, c, h)
		if failure == nil {
			h.LSN = r.queryReplication(h, selectWALEnd, "logical")
			return r.storeHandover(r.ctx, h, HandoverPrepared)
		}
		timedOut := ctx.Err() != nil
		if err := r.closeHandover(r.ctx, h); err != nil {
			return err
		}
		if timedOut { // the importer would take an invalid request as final, and continue without a position
			return errs.New(errs.Unavailable, "cannot fix a position for ingestable %.80s within %s; "+
				"end long transactions in its database, and retry", h.id, startTimeout)
		}
		return errs.New(errs.Invalid, "%s", problemOf(failure).Message)
	})
}

// resetHandover validates a document, and replaces h with a new handover for it.
func (s *session) resetHandover(ctx context.Context, c *catalog, h *handover, q HandoverRequest) error {
	e := c.get(document.KindIngestable, h.id)
	if e.exists() || h.isFinishing() {
		return errs.New(errs.Conflict, "ingestable %.80s already exists, or its handover is being finished", h.id)
	}
	mimeType, _, _ := strings.Cut(q.MimeType, ";")
	v := &version{Number: 1, MimeType: mimeType, Text: q.Data}
	if err := v.parse(e.kind); err != nil {
		return err
	}
	if err := s.validate(ctx, c, e, v); err != nil {
		return err
	}
	if err := s.closeHandover(ctx, h); err != nil {
		return err
	}
	v.Inherited = nil // no snapshot will replace the imported rows
	staging := escapedPrefix + "staging." + strings.ToLower(rand.Text()[:12])
	*h = handover{Version: *v, Staging: staging, From: c.at.String(), After: q.After, id: h.id, revision: h.revision}
	return s.storeHandover(ctx, h, HandoverStarting)
}

// finishHandover makes the leader complete a handover, or resume one that has failed.
func finishHandover(r *request) (any, error) {
	q, err := r.postedHandover()
	if err != nil {
		return nil, err
	}
	return r.changeHandover(func(c *catalog, h *handover) error {
		switch {
		case h.isOpen() && h.Failure != "":
			h.Failure = ""
			return r.storeHandover(r.ctx, h, h.Phase)
		case h.isFinishing(), c.get(document.KindIngestable, h.id).exists():
			return nil
		case h.Phase != HandoverPrepared || h.Version.Text != q.Data:
			if err := r.resetHandover(r.ctx, c, h, q); err != nil {
				return err
			}
			h.Compared = "no position was fixed while Committed was running"
		}
		if err := r.checkSlotDropped(h.Version.Ingestable); err != nil {
			return err
		}
		h.CaptureProgress = q.CaptureProgress
		return r.storeHandover(r.ctx, h, HandoverFinishing)
	})
}

// cancelHandover removes the source and the staging topics of a handover.
func cancelHandover(r *request) (any, error) {
	return r.changeHandover(func(_ *catalog, h *handover) error {
		if h.isFinishing() && h.Failure == "" {
			return errs.New(errs.Conflict, "the handover of ingestable %.80s is being finished; retry later", h.id)
		}
		return r.closeHandover(r.ctx, h)
	})
}
