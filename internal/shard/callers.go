package shard

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// applyAuditPolicy rejects a task that would alter the audit log, and selects the streams that record its caller. Every
// write passes through it, whichever component or node has submitted it.
func (s *Shard) applyAuditPolicy(t *task) error {
	if s.o.AuditPolicy != nil {
		t.audit = s.o.AuditPolicy()
	}
	commit := t.call.Commit
	if t.audit == nil && !commit.IsAuditRecord() {
		return nil
	}
	for i := range commit.Streams {
		stream := &commit.Streams[i]
		if err := t.audit.CheckChange(stream.Topic, commit.Caller); err != nil {
			return err
		}
		t.callerBytes += len(stream.Events) * eventwire.SizeCaller(t.callerOf(stream))
	}
	if limit := s.o.Limits.MaxEntryBytes(); t.callerBytes > 0 && int64(t.encodedSize()) > limit {
		return errs.New(errs.TooLarge, "with the caller on each event, the commit has %d bytes, exceeding the limit of %d "+
			"for a log entry; split the commit", t.encodedSize(), limit).With("limit", "commit_bytes")
	}
	return nil
}

// callerOf returns the caller to store with the events of one of the task's streams. An audit record needs no policy,
// because the last one is written after the resource has been deleted.
func (t *task) callerOf(s *event.Append) event.Caller {
	commit := t.call.Commit
	if commit.Caller.IsZero() || commit.IsAuditRecord() || t.audit.RecordsCaller(s) {
		return commit.Caller
	}
	return event.Caller{}
}
