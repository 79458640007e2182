package entitycmd

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// SendCmd is "gesta send".
type SendCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Entity  string  `arg:"" name:"kind/key" help:"Entity as KIND/KEY, for example account/ann."`
	Command string  `arg:"" name:"command" help:"Command name, for example Withdraw."`
	Data    *string `arg:"" name:"data" optional:"" help:"Command data, as JSON or text. Use @FILE to read a file, - to read standard input, or @@ for a literal leading @."`

	ID           string   `name:"id" placeholder:"ID" help:"Command ID, for idempotency: a retry with the same ID is not executed twice (default: a random ID)."`
	Expect       string   `name:"expect" default:"any" placeholder:"N|none|any" help:"Expected revision, for optimistic concurrency control: execute only if the entity is at revision N or has no events (none). The default, any, skips the check."`
	State        bool     `name:"state" help:"Also print the entity's resulting state."`
	StateVersion *uint32  `name:"state-version" placeholder:"N" help:"Prefer a build of the handler that writes this state version. Implies --state."`
	Strict       bool     `name:"strict" help:"Fail instead of letting a build of the handler drop a field of the data."`
	Meta         []string `name:"meta" sep:"none" placeholder:"NAME=VALUE" help:"Metadata to store with the events. Repeatable."`
	ContentType  string   `name:"content-type" placeholder:"TYPE" help:"Media type of the data (default: application/json for JSON, text/plain for other text)."`
}

// Help returns the detailed help for gesta send.
func (SendCmd) Help() string {
	return `Requires an attached handler for the entity kind. Without one, the command waits for up to --timeout and then fails with "unavailable".
In a terminal, it reports that it is waiting. The exit code is 7 if the handler rejects the command.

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

// Run executes the command.
func (c *SendCmd) Run(a *command.App) error {
	if err := command.CheckArgOrder(c.Entity, c.Command, `gesta send account/ann Deposit '{"amount": 50}'`); err != nil {
		return err
	}
	command, err := c.command(a)
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	stop := a.ExplainHandlerWait(server, command.Kind)
	outcome, err := server.Execute(a.Ctx, command)
	stop()
	if err != nil {
		return c.addHint(a, command, err)
	}
	if outcome.Repeated {
		a.Note("duplicate command ID: showing the result of the original execution")
	}
	if outcome.Overtaken {
		a.Note("another Kafka producer wrote to this key first: the event was written after that producer's records, at revision %d", outcome.Revision)
	}
	noteOtherVersion(a, outcome.State, c.StateVersion)
	if c.JSON() {
		return a.PrintJSON(c.toJSON(command, outcome))
	}
	return c.print(a, outcome)
}

// command builds the command from the flags and arguments.
func (c *SendCmd) command(a *command.App) (client.Command, error) {
	to, err := parseEntity(c.Entity)
	if err != nil {
		return client.Command{}, err
	}
	expect, err := command.ParseExpect(c.Expect)
	if err != nil {
		return client.Command{}, err
	}
	metadata, err := command.ParseMetadata(c.Meta)
	if err != nil {
		return client.Command{}, err
	}
	command := client.Command{
		Kind: to.Topic, Key: to.Key, Name: c.Command, ID: c.ID, Expect: expect, AsJSON: true, Metadata: metadata,
		ReturnState: c.State || c.StateVersion != nil, StateVersion: c.StateVersion, Strict: c.Strict,
	}
	if command.ID == "" {
		command.ID = client.NewID()
	}
	if c.Data == nil {
		return command, nil
	}
	command.Payload.Data, command.Payload.ContentType, err = a.ReadData(*c.Data, c.ContentType)
	return command, err
}

// noteOtherVersion reports a state that does not have the requested version. Either may be nil.
func noteOtherVersion(a *command.App, state *client.EntityState, requested *uint32) {
	if state != nil && requested != nil && state.Version != *requested {
		a.Note("the state has version %d: no build that writes version %d could serve the request", state.Version, *requested)
	}
}

// parseEntity parses a KIND/KEY argument.
func parseEntity(s string) (command.Target, error) {
	to, err := command.ParseTarget(s)
	if err != nil || !to.Stream || to.Key == "" {
		return to, errs.New(errs.Invalid, "invalid entity %q; use KIND/KEY, for example account/ann", s).With("field", "entity")
	}
	return to, nil
}

// addHint adds recovery advice to the error of a failed command.
func (c *SendCmd) addHint(a *command.App, sent client.Command, err error) error {
	switch client.CodeOf(err) {
	case client.CodeUnknownOutcome:
		return command.WithHint(err, "the command may have been executed; it is safe to retry with "+display.FlagWord("--id", sent.ID))
	case client.CodeConflict:
		return command.WithHint(err, "to see the current state, run: gesta state "+usertext.ShellWord(c.Entity)+c.Flags(a))
	case client.CodeRejected:
		return command.WithHint(err, rejectionHint(client.RejectionOf(err))...)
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

func (c *SendCmd) toJSON(command client.Command, o client.Outcome) sendJSON {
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

func (c *SendCmd) print(a *command.App, o client.Outcome) error {
	columns := []display.Column{{Title: "revision", Right: true}, {Title: "events", Right: true}, {Title: "reply", Min: 20}}
	cells := []string{display.Number(o.Revision), strconv.Itoa(o.Events), valueText(o.Reply.ContentType, o.Reply.Data)}
	if o.State != nil {
		columns = append(columns, display.Column{Title: "state", Min: 20})
		cells = append(cells, valueText(o.State.ContentType, o.State.Data))
	}
	t := display.NewTable(a.Out, c.Width(a.Env), columns...)
	if err := t.Row(cells...); err != nil {
		return err
	}
	return t.Flush()
}

// valueText formats a payload in the same way as an event's data.
func valueText(contentType string, data []byte) string {
	return display.DataText(&client.Event{ContentType: contentType, Data: data})
}

// StateCmd is "gesta state".
type StateCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Entity string `arg:"" name:"kind/key" help:"Entity as KIND/KEY, for example account/ann."`
	At     string `name:"at" placeholder:"POINT" help:"Show the state as of this point: a revision, pos:TOKEN, id:EVENTID, time:RFC3339, time:YYYY-MM-DD (00:00 UTC), or a relative time such as -2h (default: now)."`

	StateVersion *uint32 `name:"state-version" placeholder:"N" help:"Prefer a build of the handler that writes this state version."`
}

// Help returns the detailed help for gesta state.
func (StateCmd) Help() string {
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

	Warnings     []string `json:"warnings,omitempty"`
	WarningCodes []string `json:"warning_codes,omitempty"`
}

// Run executes the command.
func (c *StateCmd) Run(a *command.App) error {
	of, err := parseEntity(c.Entity)
	if err != nil {
		return err
	}
	at := []client.StateOption{client.InJSON()}
	if c.At != "" {
		at = append(at, client.AtPoint(c.At))
	}
	if c.StateVersion != nil {
		at = append(at, client.InStateVersion(*c.StateVersion))
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	stop := a.ExplainHandlerWait(server, of.Topic)
	s, err := server.State(a.Ctx, of.Topic, of.Key, at...)
	stop()
	if err != nil {
		return err
	}
	noteOtherVersion(a, &s.EntityState, c.StateVersion)
	for _, warning := range s.Warnings {
		a.Note("warning: %s", warning)
	}
	if c.JSON() {
		return a.PrintJSON(stateJSON{
			of.Topic, of.Key, s.Revision, s.Position, statePayload(s.EntityState), s.Warnings, s.WarningCodes,
		})
	}
	t := display.NewTable(a.Out, c.Width(a.Env), display.Column{Title: "revision", Right: true}, display.Column{Title: "state", Min: 20})
	if err := t.Row(display.Number(s.Revision), valueText(s.ContentType, s.Data)); err != nil {
		return err
	}
	return t.Flush()
}
