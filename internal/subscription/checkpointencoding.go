package subscription

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/api/position"
)

// storedCheckpoint is the stored form of a checkpoint. It is JSON, so that operators can read it in the row or the log.
// The same format holds both deltas and full checkpoints: a full checkpoint is a delta from the empty one.
type storedCheckpoint struct {
	// Full marks a full checkpoint, which replaces all earlier state.
	Full       bool             `json:"whole,omitempty"`
	Position   string           `json:"position"`
	Ahead      []uint64         `json:"ahead,omitempty"`
	Restart    int64            `json:"restart,omitempty"`
	Earlier    []EarlierRestart `json:"earlier,omitempty"`
	Synced     bool             `json:"synced,omitempty"`
	Supersedes bool             `json:"supersedes,omitempty"`
	Rewound    int64            `json:"rewound,omitempty"`
	Repeated   uint64           `json:"repeated,omitempty"`
	Reached    uint64           `json:"reached,omitempty"`
	Applied    Applied          `json:"applied,omitzero"`
	Accepted   uint64           `json:"accepted,omitempty"`
	Holds      []storedHold     `json:"held,omitempty"`
	// SkippedDeletion is Checkpoint.SkippedDeletion.
	SkippedDeletion int64 `json:"skipped_deletion,omitempty"`
	// StateVersions and HandlerVersions are those of Checkpoint.
	StateVersions   map[string]uint32 `json:"state_versions,omitempty"`
	HandlerVersions map[string]uint32 `json:"handler_versions,omitempty"`
	// ClearsFields is Checkpoint.ClearsFields.
	ClearsFields bool `json:"clears_fields,omitempty"`
	// Released lists the holds that have been released.
	Released []HoldKey `json:"freed,omitempty"`
}

// storedHold is the stored form of one hold.
type storedHold struct {
	HoldKey
	Hold
}

// Encode returns the full checkpoint in its stored form.
func (c *Checkpoint) Encode() []byte {
	return c.encode(storedCheckpoint{Full: true}, nil)
}

// EncodeDelta returns the encoded delta from an earlier checkpoint to c.
func (c *Checkpoint) EncodeDelta(since *Checkpoint) []byte {
	ch := storedCheckpoint{}
	for p := range since.Holds {
		if _, ok := c.Holds[p]; !ok {
			ch.Released = append(ch.Released, p)
		}
	}
	slices.SortFunc(ch.Released, CompareHoldKeys)
	return c.encode(ch, since.Holds)
}

// encode completes ch with the cursor's fields and with the holds that differ from known, and returns it as JSON.
func (c *Checkpoint) encode(ch storedCheckpoint, known map[HoldKey]Hold) []byte {
	ch.Position, ch.Ahead, ch.Restart, ch.Repeated, ch.Reached = c.Position.String(), c.Ahead, c.Restart, c.Repeated, c.Reached
	ch.Applied, ch.Accepted, ch.SkippedDeletion = c.Applied, c.Accepted, c.SkippedDeletion
	ch.Rewound, ch.Earlier, ch.Synced, ch.Supersedes = c.Rewound, c.Earlier, c.Synced, c.Supersedes
	ch.StateVersions = c.StateVersions
	ch.HandlerVersions = c.HandlerVersions
	ch.ClearsFields = c.ClearsFields
	for p, h := range c.Holds {
		if k, ok := known[p]; !ok || k != h {
			ch.Holds = append(ch.Holds, storedHold{p, h})
		}
	}
	slices.SortFunc(ch.Holds, func(a, b storedHold) int { return CompareHoldKeys(a.HoldKey, b.HoldKey) })
	b, err := json.Marshal(ch)
	if err != nil {
		panic("cannot encode checkpoint: " + err.Error())
	}
	return b
}

// CompareHoldKeys orders hold keys by topic, stream key and revision.
func CompareHoldKeys(a, b HoldKey) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Key, b.Key), cmp.Compare(a.EventRevision, b.EventRevision))
}

// Apply applies the output of Encode or EncodeDelta to c.
func (c *Checkpoint) Apply(data []byte) error {
	var ch storedCheckpoint
	if err := json.Unmarshal(data, &ch); err != nil {
		return fmt.Errorf("invalid checkpoint: %w", err)
	}
	at, err := position.Parse(ch.Position)
	if err != nil {
		return fmt.Errorf("invalid checkpoint position: %w", err)
	}
	if ch.Full {
		*c = Checkpoint{}
	}
	if c.Holds == nil {
		c.Holds = map[HoldKey]Hold{}
	}
	c.Position, c.Ahead, c.Restart, c.Repeated, c.Reached = at, ch.Ahead, ch.Restart, ch.Repeated, ch.Reached
	c.Applied, c.Accepted, c.SkippedDeletion = ch.Applied, ch.Accepted, ch.SkippedDeletion
	c.Rewound, c.Earlier, c.Synced, c.Supersedes = ch.Rewound, ch.Earlier, ch.Synced, ch.Supersedes
	c.StateVersions = ch.StateVersions
	c.HandlerVersions = ch.HandlerVersions
	c.ClearsFields = ch.ClearsFields
	for _, p := range ch.Released {
		delete(c.Holds, p)
	}
	for _, h := range ch.Holds {
		c.Holds[h.HoldKey] = h.Hold
	}
	return nil
}
