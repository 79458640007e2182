package sim

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/gesta-db/gesta/internal/seglog"
)

// cursorCommand is the encoding of a cursor update in the log.
type cursorCommand struct {
	Cursor struct {
		Name     string  `json:"name"`
		Position string  `json:"position"`
		Expect   *string `json:"expect"`
	} `json:"set_cursor"`
}

// effects replays the committed commands independently of package meta and reports, for each update, whether it took
// effect. No update may occur twice. whole is false if some entries were applied and trimmed in one step, before they
// could be observed.
func (c *metaSim) effects() (effects map[string]bool, whole bool, err error) {
	at := map[string]string{}
	effects = map[string]bool{}
	next := uint64(1)
	for _, i := range slices.Sorted(maps.Keys(c.seen)) {
		if i != next {
			return nil, false, nil
		}
		next++
		if e := c.seen[i]; e.Type != seglog.TypeRecords || len(e.Data) == 0 {
			continue
		}
		walk := seglog.WalkRecords(c.seen[i].Data)
		for walk.Next() {
			var m cursorCommand
			if err := json.Unmarshal(walk.Payload(), &m); err != nil {
				return nil, false, err
			}
			if _, duplicate := effects[m.Cursor.Position]; duplicate {
				return nil, false, fmt.Errorf("the move to %s is in the log twice", m.Cursor.Position)
			}
			met := m.Cursor.Expect == nil || *m.Cursor.Expect == at[m.Cursor.Name]
			if effects[m.Cursor.Position] = met; met {
				at[m.Cursor.Name] = m.Cursor.Position
			}
		}
		if walk.Err() != nil {
			return nil, false, walk.Err()
		}
	}
	return effects, true, nil
}

// linearizable uses porcupine to check each cursor's history. An acknowledged update must have happened once, a
// conflict must have been real, and an update with an unknown outcome happened once or never, according to the log.
func (c *metaSim) linearizable() error {
	effects, whole, err := c.effects()
	if err != nil || !whole {
		return err
	}
	c.stats.FullyObserved++
	for name := range cursors {
		var ops []porcupine.Operation
		for _, m := range c.history {
			applied, proposed := effects[m.position]
			switch {
			case m.acked && !applied || m.conflict && (applied || !proposed) || m.notProposed && proposed:
				return fmt.Errorf("log state of %s by clerk %d: proposed %v, applied %v", m, m.client, proposed, applied)
			case m.cursor != name || !m.conflict && !applied:
				continue
			}
			end := m.returned
			if !m.acked && !m.conflict {
				end = math.MaxInt64
			}
			ops = append(ops, porcupine.Operation{ClientId: m.client, Input: *m, Call: m.invoked, Return: end})
		}
		if r := porcupine.CheckOperationsTimeout(cursorModel, ops, 20*time.Second); r != porcupine.Ok {
			var b strings.Builder
			for _, o := range ops {
				m := o.Input.(cursorUpdate)
				fmt.Fprintf(&b, "  clerk %d [%d,%d]: %s\n", m.client, o.Call, o.Return, &m)
			}
			return fmt.Errorf("cursor %d is not linearizable (%v):\n%s", name, r, &b)
		}
	}
	return nil
}

// cursorModel is the sequential specification of a cursor.
var cursorModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		at, m := state.(string), input.(cursorUpdate)
		met := m.expect == nil || *m.expect == at
		if m.conflict {
			return !met && m.actual == at, at
		}
		return met, m.position
	},
}
