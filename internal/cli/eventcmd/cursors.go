package eventcmd

import (
	"context"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// CursorsCmd is "gesta cursors".
type CursorsCmd struct {
	List   cursorsListCmd   `cmd:"" name:"list" help:"List cursors."`
	Get    cursorsGetCmd    `cmd:"" name:"get" help:"Show a cursor's position."`
	Set    cursorsSetCmd    `cmd:"" name:"set" help:"Create a cursor or set its position."`
	Delete cursorsDeleteCmd `cmd:"" name:"delete" help:"Delete a cursor."`
}

type cursorsListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Prefix             string                `name:"prefix" placeholder:"PREFIX" help:"List only cursors whose name starts with this prefix."`
	Limit              command.PositiveCount `name:"limit" placeholder:"N" help:"Maximum number of cursors to list."`
}

type cursorsGetCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Name               string `arg:"" name:"name" help:"Cursor name."`
}

type cursorsSetCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Expect             *string `name:"expect" placeholder:"TOKEN" help:"Update the cursor only if it is at this position (compare-and-set). An empty string requires that the cursor does not exist."`
	Name               string  `arg:"" name:"name" help:"Cursor name: lowercase letters, digits, dots, hyphens and underscores."`
	Position           string  `arg:"" name:"position" help:"Position token, as printed by gesta append -o json or gesta cursors get."`
}

type cursorsDeleteCmd struct {
	command.Remote `embed:""`
	Name           string `arg:"" name:"name" help:"Cursor name."`
}

func (c *cursorsListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	l := command.NewListing(a, c.OutputFlag, uint64(c.Limit), "cursors", display.Column{Title: "cursor", Min: 12}, display.Column{Title: "offset", Right: true}, display.Column{Title: "updated"}, display.Column{Title: "position"})
	for found, err := range server.Cursors(a.Ctx, c.Prefix) {
		if err != nil {
			return err
		}
		if more, err := l.Add(found, found.Name, cursorOffset(found), display.TimeText(found.Updated), found.Position); !more || err != nil {
			return err
		}
	}
	return l.End(c.Prefix, "no cursors found; create one with \"gesta read TOPIC --cursor NAME\"")
}

// cursorOffset formats a cursor's offset, or a list of SHARD:OFFSET pairs if it covers several shards.
func cursorOffset(c client.Cursor) string {
	list, err := position.ParseList(c.Position)
	switch {
	case err != nil:
		return ""
	case len(list) == 1:
		return display.Number(list[0].Offset)
	}
	var texts []string
	for _, p := range list {
		texts = append(texts, display.Number(uint64(p.Shard))+":"+display.Number(p.Offset))
	}
	return strings.Join(texts, " ")
}

func printCursor(a *command.App, o command.OutputFlag, c client.Cursor) error {
	if o.JSON() {
		return a.PrintJSON(c)
	}
	return a.PrintDetails(o, "cursor", c.Name, "offset", cursorOffset(c), "updated", display.TimeText(c.Updated), "position", c.Position)
}

func (c *cursorsGetCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	found, err := server.Cursor(a.Ctx, c.Name)
	if err != nil {
		return err
	}
	return printCursor(a, c.OutputFlag, found)
}

func (c *cursorsSetCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	var when []client.CursorOption
	if c.Expect != nil {
		when = append(when, client.From(*c.Expect))
	}
	set, err := server.SetCursor(a.Ctx, c.Name, c.Position, when...)
	if err != nil {
		return err
	}
	return printCursor(a, c.OutputFlag, set)
}

func (c *cursorsDeleteCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := server.DeleteCursor(a.Ctx, c.Name); err != nil {
		return err
	}
	a.Note("deleted cursor %s", c.Name)
	return nil
}

// cursorTracker advances a named cursor as a read progresses. The cursor is moved only after events have been printed,
// so a crash repeats events instead of losing them. Readers that share a cursor never move it backward.
type cursorTracker struct {
	server   *client.Client
	name     string
	at       string // last known position; empty if the cursor does not exist
	lastMove time.Time
}

// cursorSaveInterval is how often the cursor is saved, which bounds the output that is repeated after a crash.
// cursorSaveTimeout limits each save, including the final one after an interrupt.
const (
	cursorSaveInterval = time.Second
	cursorSaveTimeout  = 5 * time.Second
)

// openCursorTracker loads a cursor's position. The cursor need not exist yet.
func openCursorTracker(a *command.App, server *client.Client, name string) (*cursorTracker, error) {
	b := &cursorTracker{server: server, name: name, lastMove: time.Now()}
	c, err := server.Cursor(a.Ctx, name)
	if err != nil && client.CodeOf(err) != client.CodeNotFound {
		return nil, err
	}
	b.at = c.Position
	return b, nil
}

// due reports whether it is time to save the cursor. t may be nil.
func (t *cursorTracker) due() bool { return t != nil && time.Since(t.lastMove) >= cursorSaveInterval }

// move sets the cursor to a position, unless another reader has already moved it further. t may be nil.
func (t *cursorTracker) move(a *command.App, to string) error {
	if t == nil || to == "" || to == t.at {
		return nil
	}
	t.lastMove = time.Now()
	// Ignore cancellation, so that the cursor covers the events printed before an interrupt.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(a.Ctx), cursorSaveTimeout)
	defer cancel()
	for {
		c, err := t.server.SetCursor(ctx, t.name, to, client.From(t.at))
		if client.CodeOf(err) != client.CodeConflict {
			if err == nil {
				t.at = c.Position
			}
			return err
		}
		found, err := t.server.Cursor(ctx, t.name)
		if err != nil && client.CodeOf(err) != client.CodeNotFound {
			return err
		}
		if t.at = found.Position; atOrAfter(t.at, to) {
			return nil
		}
	}
}

// atOrAfter reports whether position a is at or after position b in every shard.
func atOrAfter(a, b string) bool {
	p, errA := position.ParseList(a)
	q, errB := position.ParseList(b)
	if errA != nil || errB != nil || len(p) != len(q) {
		return false
	}
	for i := range p {
		if order, comparable := p[i].Compare(q[i]); !comparable || order < 0 {
			return false
		}
	}
	return true
}
