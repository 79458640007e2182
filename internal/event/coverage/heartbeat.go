package coverage

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// Window is how much older than the requested time the state of a captured table may be.
	Window = 15 * time.Second
	// HeartbeatInterval is how often a source compares its progress with the end of the upstream log.
	HeartbeatInterval = 5 * time.Second
)

// Heartbeat is the part of a source's checkpoint that states how current its tables are. It is stored in the member
// "gesta". The zero value describes a source without a checkpoint.
type Heartbeat struct {
	// Writer identifies the worker that wrote the checkpoint last. Every release sets it.
	Writer string `json:"writer,omitempty"`
	// Recorder repeats Writer, unless a release that records no spans has written since Resolved.
	Recorder string `json:"recorder,omitempty"`
	// Resolved is a time on the worker's clock, in Unix milliseconds. The log has every upstream transaction that was
	// committed before it. It passes a lapse only in or after the commit that records the lapse as a span.
	Resolved int64 `json:"resolved,omitempty"`
}

// Apply updates the heartbeat from a full checkpoint or a patch. It does not decode a patch that cannot concern it.
func (h *Heartbeat) Apply(checkpoint []byte) error {
	if !bytes.Contains(checkpoint, []byte(`"gesta":`)) {
		return nil
	}
	members := struct {
		Core *Heartbeat `json:"gesta"`
	}{h}
	if err := json.Unmarshal(checkpoint, &members); err != nil {
		return errs.New(errs.Corrupt, "cannot decode the checkpoint of a source: %w", err)
	}
	return nil
}

// Lapse returns the open span that applies if no further heartbeat is written.
func (h Heartbeat) Lapse() Span {
	resolved := time.UnixMilli(h.Resolved)
	switch {
	case h.Writer != h.Recorder:
		return Span{Reason: Unrecorded, From: resolved.UnixNano()}
	case h.Resolved == 0:
		return Span{Reason: Behind}
	}
	return Span{Reason: Behind, From: resolved.Add(Window).UnixNano()}
}
