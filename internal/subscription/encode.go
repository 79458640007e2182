package subscription

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/api/position"
)

// A cursor is kept as JSON, so that a person who looks at its row or its events can read it. One format serves the
// whole and what changed since another one: the whole is what changed since nothing.
type change struct {
	// Whole says that nothing before counts.
	Whole    bool     `json:"whole,omitempty"`
	Position string   `json:"position"`
	Ahead    []uint64 `json:"ahead,omitempty"`
	Restart  int64    `json:"restart,omitempty"`
	Repeated uint64   `json:"repeated,omitempty"`
	Reached  uint64   `json:"reached,omitempty"`
	Held     []held   `json:"held,omitempty"`
	// Freed are places that wait no longer.
	Freed []Place `json:"freed,omitempty"`
}

type held struct {
	Place
	Hold
}

// Encode gives the whole cursor.
func (c *Cursor) Encode() []byte {
	return c.encode(change{Whole: true}, nil)
}

// Changes gives what makes this cursor of an earlier one.
func (c *Cursor) Changes(since *Cursor) []byte {
	ch := change{}
	for p := range since.Holds {
		if _, ok := c.Holds[p]; !ok {
			ch.Freed = append(ch.Freed, p)
		}
	}
	slices.SortFunc(ch.Freed, comparePlaces)
	return c.encode(ch, since.Holds)
}

func (c *Cursor) encode(ch change, known map[Place]Hold) []byte {
	ch.Position, ch.Ahead, ch.Restart, ch.Repeated, ch.Reached = c.Position.String(), c.Ahead, c.Restart, c.Repeated, c.Reached
	for p, h := range c.Holds {
		if k, ok := known[p]; !ok || k != h {
			ch.Held = append(ch.Held, held{p, h})
		}
	}
	slices.SortFunc(ch.Held, func(a, b held) int { return comparePlaces(a.Place, b.Place) })
	b, err := json.Marshal(ch)
	if err != nil {
		panic("cannot encode checkpoint: " + err.Error())
	}
	return b
}

func comparePlaces(a, b Place) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Alone, b.Alone))
}

// Fold applies what Encode or Changes gave.
func (c *Cursor) Fold(data []byte) error {
	var ch change
	if err := json.Unmarshal(data, &ch); err != nil {
		return fmt.Errorf("invalid checkpoint: %w", err)
	}
	at, err := position.Parse(ch.Position)
	if err != nil {
		return fmt.Errorf("invalid checkpoint position: %w", err)
	}
	if ch.Whole {
		*c = Cursor{}
	}
	if c.Holds == nil {
		c.Holds = map[Place]Hold{}
	}
	c.Position, c.Ahead, c.Restart, c.Repeated, c.Reached = at, ch.Ahead, ch.Restart, ch.Repeated, ch.Reached
	for _, p := range ch.Freed {
		delete(c.Holds, p)
	}
	for _, h := range ch.Held {
		c.Holds[h.Place] = h.Hold
	}
	return nil
}
