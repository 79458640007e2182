package eventcmd

import (
	"errors"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// AppendCmd is "gesta append".
type AppendCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Stream string  `arg:"" name:"topic/key" help:"Stream to append to, for example orders/42. The topic is created if it does not exist."`
	Type   string  `arg:"" name:"type" help:"Event type, for example OrderPlaced."`
	Data   *string `arg:"" name:"data" optional:"" help:"Event data, as JSON or text. Use @FILE to read a file, - to read standard input, or @@ for a literal leading @."`

	Expect      string      `name:"expect" default:"any" placeholder:"N|none|exists|any" help:"Expected revision, for optimistic concurrency control: append only if the stream is at revision N, is empty (none), or is not empty (exists). The default, any, skips the check."`
	Guard       []string    `name:"guard" sep:"none" placeholder:"TOPIC/KEY=N|none|exists" help:"Append only if another stream on the same shard is at revision N, is empty (none), or is not empty (exists). Repeatable."`
	FailIf      []queryItem `name:"fail-if-events-match" sep:"none" placeholder:"type=TYPE,tag=TAG" help:"Append only if no event in the topic matches this query, which has the syntax of gesta read --query. If repeated, no event may match any of the queries."`
	After       string      `name:"after" placeholder:"POSITION" help:"With --fail-if-events-match, ignore the events up to this position: the head that gesta read --query printed."`
	ID          string      `name:"id" placeholder:"ID" help:"Event ID, for idempotent appends: a retry with the same ID is deduplicated (default: a random ID)."`
	Meta        []string    `name:"meta" sep:"none" placeholder:"NAME=VALUE" help:"Metadata to store with the event. Repeatable."`
	Tag         []string    `name:"tag" sep:"none" placeholder:"TAG" help:"Tag that readers can filter by. Repeatable."`
	ContentType string      `name:"content-type" placeholder:"TYPE" help:"Media type of the data (default: application/json for JSON, text/plain for other text)."`
	Version     uint32      `name:"schema-version" placeholder:"N" help:"Version of the data's format, which selects the version of the event type's schema to validate against (default 0)."`
	NoCreate    bool        `name:"no-create" help:"Fail if the topic does not exist, instead of creating it."`
}

// Help returns the detailed help for gesta append.
func (AppendCmd) Help() string {
	return `Examples:

    gesta append orders/42 OrderPlaced '{"total": 12}' --expect none
    gesta append orders/42 NoteAdded "call back on Monday" --meta actor=ann
    gesta append orders/42 OrderPaid @payment.json --expect 2 --id payment-981
    gesta append users Registered --tag name:ann --fail-if-events-match tag=name:ann`
}

// appendJSON is the JSON output of gesta append.
type appendJSON struct {
	Topic    string `json:"topic"`
	Key      string `json:"key"`
	Type     string `json:"type"`
	ID       string `json:"id"`
	Revision uint64 `json:"revision"`
	Offset   uint64 `json:"offset"`
	Position string `json:"position"`
	Repeated bool   `json:"repeated"`
	// Overtaken is true if another Kafka producer wrote to the key first; see client.Result.
	Overtaken bool `json:"overtaken,omitempty"`
}

// Run executes the command.
func (c *AppendCmd) Run(a *command.App) error {
	if err := command.CheckArgOrder(c.Stream, c.Type, `gesta append orders/42 OrderPlaced '{"total": 12}'`); err != nil {
		return err
	}
	to, err := command.ParseTarget(c.Stream)
	if err != nil {
		return err
	}
	expect, err := command.ParseExpect(c.Expect)
	if err != nil {
		return err
	}
	event, err := c.event(a)
	if err != nil {
		return err
	}
	options, err := c.options(to.Topic)
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	result, err := server.Append(a.Ctx, client.Append{Topic: to.Topic, Key: to.Key, Expect: expect, Events: []client.Event{event}}, options...)
	if err != nil {
		return c.addHint(a, server, to, event.ID, err)
	}
	noteCreated(a, result.CreatedTopics)
	return c.print(a, to, event, result)
}

// options returns the options that the flags select.
func (c *AppendCmd) options(topic string) (options []client.AppendOption, err error) {
	if c.NoCreate {
		options = append(options, client.NoCreate())
	}
	if len(c.FailIf) > 0 {
		options = append(options, client.Condition(client.AppendCondition{Topic: topic, FailIfEventsMatch: queryOf(c.FailIf), After: c.After}))
	} else if c.After != "" {
		return nil, errs.New(errs.Invalid, "--after requires --fail-if-events-match; pass the query of the read that printed the position").With("field", "after")
	}
	for _, guard := range c.Guard {
		split := strings.LastIndexByte(guard, '=') // a key may contain the separator
		stream, streamErr := command.ParseTarget(guard[:max(split, 0)])
		expect, expectErr := command.ParseExpect(guard[split+1:])
		if streamErr != nil || expectErr != nil || expect == client.Any() {
			return nil, errs.New(errs.Invalid, "invalid --guard %q; use TOPIC/KEY= followed by a revision, none or exists", guard).With("field", "guard")
		}
		options = append(options, client.Guard(stream.Topic, stream.Key, expect))
	}
	return options, nil
}

// event builds the event from the flags and the data argument.
func (c *AppendCmd) event(a *command.App) (client.Event, error) {
	metadata, err := command.ParseMetadata(c.Meta)
	if err != nil {
		return client.Event{}, err
	}
	e := client.Event{ID: c.ID, Type: c.Type, SchemaVersion: c.Version, ContentType: c.ContentType, Metadata: metadata, Tags: c.Tag}
	if e.Type == "" {
		return e, errs.New(errs.Invalid, "event type must not be empty; pass a type such as OrderPlaced").With("field", "type")
	}
	if e.ID == "" {
		e.ID = client.NewID()
	}
	if c.Data == nil {
		return e, nil
	}
	e.Data, e.ContentType, err = a.ReadData(*c.Data, c.ContentType)
	return e, err
}

// addHint adds recovery advice to the error of a failed append.
func (c *AppendCmd) addHint(a *command.App, server *client.Client, to command.Target, id string, err error) error {
	switch client.CodeOf(err) {
	case client.CodeUnknownOutcome:
		return command.WithHint(err, "the event may have been written; it is safe to retry with "+display.FlagWord("--id", id))
	case client.CodeConflict:
		if client.ConflictOf(err) != nil {
			matching := filterFlags{Query: c.FailIf}
			return command.WithHint(err, "to see the matching events, run: gesta read "+usertext.ShellWord(to.Topic)+" "+matching.String()+c.Flags(a))
		}
		if e := (*client.Error)(nil); errors.As(err, &e) && e.Details["topic"] != "" { // it may be a guarded stream
			to.Topic, to.Key = e.Details["topic"], e.Details["key"]
		}
		return command.WithHint(err, "to see the latest events, run: gesta read "+usertext.ShellWord(to.Topic+"/"+to.Key)+" --tail 10"+c.Flags(a))
	case client.CodeNotFound:
		return a.TopicHint(server, to.Topic, err)
	}
	return err
}

func noteCreated(a *command.App, topics []string) {
	for _, t := range topics {
		a.Note("created topic %s", t)
	}
}

// print prints the result of a successful append, with notes about anything unexpected.
func (c *AppendCmd) print(a *command.App, to command.Target, e client.Event, r client.Result) error {
	at := r.Streams[0]
	if r.Repeated {
		a.Note("duplicate event: it is already in the stream, so nothing was written")
	}
	if r.Overtaken {
		a.Note("another Kafka producer wrote to this key first: the event was written at revision %d instead of the expected revision", at.LastRevision)
	}
	if !to.Stream && at.FirstRevision == 1 && !r.Repeated && len(c.FailIf) == 0 {
		a.Note("the event was appended without a key; to keep one stream per entity, append to %s/KEY", to.Topic)
	}
	if c.JSON() {
		return a.PrintJSON(appendJSON{to.Topic, to.Key, e.Type, e.ID, at.LastRevision, at.LastOffset, r.Position, r.Repeated, r.Overtaken})
	}
	t := display.NewTable(a.Out, c.Width(a.Env), display.Column{Title: "offset", Right: true}, display.Column{Title: "revision", Right: true},
		display.Column{Title: "type", Min: 10}, display.Column{Title: "stream", Min: 10}, display.Column{Title: "id", Min: 8})
	if err := t.Row(display.Number(at.LastOffset), display.Number(at.LastRevision), e.Type, to.Topic+"/"+to.Key, e.ID); err != nil {
		return err
	}
	return t.Flush()
}
