package cli

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

type sendCmd struct {
	remote `embed:""`
	output `embed:""`

	Entity  string  `arg:"" name:"kind/key" help:"Entity as KIND/KEY, for example account/ann."`
	Command string  `arg:"" name:"command" help:"Command name, for example Withdraw."`
	Data    *string `arg:"" name:"data" optional:"" help:"Command data, as JSON or text. Use @FILE to read a file, - to read standard input, or @@ for a literal leading @."`

	ID          string   `name:"id" placeholder:"ID" help:"Command ID, for idempotency: a retry with the same ID is not executed twice (default: a random ID)."`
	Expect      string   `name:"expect" default:"any" placeholder:"N|none|any" help:"Expected revision, for optimistic concurrency control: execute only if the entity is at revision N or has no events (none). The default, any, skips the check."`
	State       bool     `name:"state" help:"Also print the entity's resulting state."`
	Meta        []string `name:"meta" sep:"none" placeholder:"NAME=VALUE" help:"Metadata to store with the events. Repeatable."`
	ContentType string   `name:"content-type" placeholder:"TYPE" help:"Media type of the data (default: application/json for JSON, text/plain for other text)."`
}

// Help returns the detailed help for gesta send.
func (sendCmd) Help() string {
	return `Requires an attached handler for the entity kind. Without one, the command waits for up to --timeout and then fails with "unavailable".
The exit code is 7 if the handler rejects the command.

Examples:

    gesta send account/ann Open '{"owner": "Ann", "limit": 100}'
    gesta send account/ann Deposit '{"amount": 50}' --id deposit-981 --state`
}

// sendJSON is the JSON output of gesta send.
type sendJSON struct {
	Kind     string       `json:"kind"`
	Key      string       `json:"key"`
	Command  string       `json:"command"`
	ID       string       `json:"id"`
	Revision uint64       `json:"revision"`
	Position string       `json:"position"`
	Events   int          `json:"events"`
	Repeated bool         `json:"repeated"`
	Reply    *payloadJSON `json:"reply,omitempty"`
	State    *payloadJSON `json:"state,omitempty"`
	// Overtaken is true if another Kafka producer wrote to the key first; see client.Outcome.
	Overtaken bool `json:"overtaken,omitempty"`
}

// payloadJSON represents a payload in JSON output. A JSON payload is embedded, and any other is base64-encoded.
type payloadJSON struct {
	Type        string          `json:"type,omitempty"`
	Version     uint32          `json:"version,omitempty"`
	ContentType string          `json:"content_type,omitempty"`
	Revision    uint64          `json:"revision,omitempty"`
	Data        json.RawMessage `json:"data,omitempty"`
	Base64      []byte          `json:"data_base64,omitempty"`
}

// with returns a copy of p that contains data.
func (p payloadJSON) with(data []byte) *payloadJSON {
	if json.Valid(data) {
		p.Data = data
	} else {
		p.Base64 = data
	}
	return &p
}

func (c *sendCmd) Run(a *app) error {
	if err := checkArgOrder(c.Entity, c.Command, `gesta send account/ann Deposit '{"amount": 50}'`); err != nil {
		return err
	}
	command, err := c.command(a)
	if err != nil {
		return err
	}
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	outcome, err := server.Execute(a.ctx, command)
	if err != nil {
		return c.addHint(a, command, err)
	}
	if outcome.Repeated {
		a.note("duplicate command ID: showing the result of the original execution")
	}
	if outcome.Overtaken {
		a.note("another Kafka producer wrote to this key first: the event was written after that producer's records, at revision %d", outcome.Revision)
	}
	if c.json() {
		return a.printJSON(c.toJSON(command, outcome))
	}
	return c.print(a, outcome)
}

// command builds the command from the flags and arguments.
func (c *sendCmd) command(a *app) (client.Command, error) {
	to, err := parseEntity(c.Entity)
	if err != nil {
		return client.Command{}, err
	}
	expect, err := parseExpect(c.Expect)
	if err != nil {
		return client.Command{}, err
	}
	metadata, err := parseMetadata(c.Meta)
	if err != nil {
		return client.Command{}, err
	}
	command := client.Command{Kind: to.topic, Key: to.key, Name: c.Command, ID: c.ID, Expect: expect, ReturnState: c.State, AsJSON: true, Metadata: metadata}
	if command.ID == "" {
		command.ID = client.NewID()
	}
	if c.Data == nil {
		return command, nil
	}
	command.Payload.Data, command.Payload.ContentType, err = a.readData(*c.Data, c.ContentType)
	return command, err
}

// parseEntity parses a KIND/KEY argument.
func parseEntity(s string) (target, error) {
	to, err := parseTarget(s)
	if err != nil || !to.stream || to.key == "" {
		return to, errs.New(errs.Invalid, "invalid entity %q; use KIND/KEY, for example account/ann", s).With("field", "entity")
	}
	return to, nil
}

// addHint adds recovery advice to the error of a failed command.
func (c *sendCmd) addHint(a *app, command client.Command, err error) error {
	switch client.CodeOf(err) {
	case client.CodeUnknownOutcome:
		return withHint(err, "the command may have been executed; it is safe to retry with "+flagWord("--id", command.ID))
	case client.CodeConflict:
		return withHint(err, "to see the current state, run: gesta state "+usertext.ShellWord(c.Entity)+c.flags(a))
	case client.CodeRejected:
		return withHint(err, rejectionHint(client.RejectionOf(err))...)
	}
	return err
}

// rejectionHint formats the code and details of a handler's rejection.
func rejectionHint(no *client.Rejection) []string {
	if no == nil || no.Code == "" {
		return nil
	}
	lines := []string{"code " + no.Code}
	for _, name := range slices.Sorted(maps.Keys(no.Details)) {
		lines = append(lines, name+" "+no.Details[name])
	}
	return lines
}

func (c *sendCmd) toJSON(command client.Command, o client.Outcome) sendJSON {
	s := sendJSON{
		Kind: command.Kind, Key: command.Key, Command: command.Name, ID: command.ID,
		Revision: o.Revision, Position: o.Position, Events: o.Events, Repeated: o.Repeated, Overtaken: o.Overtaken,
	}
	if o.Reply.ContentType != "" {
		s.Reply = payloadJSON{Type: o.Reply.Type, ContentType: o.Reply.ContentType}.with(o.Reply.Data)
	}
	if o.State != nil {
		s.State = statePayload(*o.State)
	}
	return s
}

func statePayload(s client.EntityState) *payloadJSON {
	return payloadJSON{Type: s.Type, Version: s.Version, ContentType: s.ContentType, Revision: s.Revision}.with(s.Data)
}

func (c *sendCmd) print(a *app, o client.Outcome) error {
	columns := []column{{title: "revision", right: true}, {title: "events", right: true}, {title: "reply", min: 20}}
	cells := []string{number(o.Revision), strconv.Itoa(o.Events), valueText(o.Reply.ContentType, o.Reply.Data)}
	if o.State != nil {
		columns = append(columns, column{title: "state", min: 20})
		cells = append(cells, valueText(o.State.ContentType, o.State.Data))
	}
	t := newTable(a.Out, c.width(a.Env), columns...)
	if err := t.row(cells...); err != nil {
		return err
	}
	return t.flush()
}

// valueText formats a payload in the same way as an event's data.
func valueText(contentType string, data []byte) string {
	return dataText(&client.Event{ContentType: contentType, Data: data})
}

type stateCmd struct {
	remote `embed:""`
	output `embed:""`

	Entity string `arg:"" name:"kind/key" help:"Entity as KIND/KEY, for example account/ann."`
	At     string `name:"at" placeholder:"POINT" help:"Show the state as of this point: a revision, pos:TOKEN, id:EVENTID, time:RFC3339, time:YYYY-MM-DD (00:00 UTC), or a relative time such as -2h (default: now)."`
}

// Help returns the detailed help for gesta state.
func (stateCmd) Help() string {
	return `The attached handler computes the state from the entity's events. Nothing is written.

Examples:

    gesta state account/ann
    gesta state account/ann --at 2
    gesta state account/ann --at time:2026-01-31`
}

// stateJSON is the JSON output of gesta state.
type stateJSON struct {
	Kind     string       `json:"kind"`
	Key      string       `json:"key"`
	Revision uint64       `json:"revision"`
	Position string       `json:"position"`
	State    *payloadJSON `json:"state"`
}

func (c *stateCmd) Run(a *app) error {
	of, err := parseEntity(c.Entity)
	if err != nil {
		return err
	}
	at := []client.StateOption{client.InJSON()}
	if c.At != "" {
		at = append(at, client.AtPoint(c.At))
	}
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.State(a.ctx, of.topic, of.key, at...)
	if err != nil {
		return err
	}
	if c.json() {
		return a.printJSON(stateJSON{of.topic, of.key, s.Revision, s.Position, statePayload(s.EntityState)})
	}
	t := newTable(a.Out, c.width(a.Env), column{title: "revision", right: true}, column{title: "state", min: 20})
	if err := t.row(number(s.Revision), valueText(s.ContentType, s.Data)); err != nil {
		return err
	}
	return t.flush()
}
