package cli

import (
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

type appendCmd struct {
	remote `embed:""`
	output `embed:""`

	Stream string  `arg:"" name:"topic/key" help:"Stream to append to, for example orders/42. The topic is created if it does not exist."`
	Type   string  `arg:"" name:"type" help:"Event type, for example OrderPlaced."`
	Data   *string `arg:"" name:"data" optional:"" help:"Event data, as JSON or text. Use @FILE to read a file, - to read standard input, or @@ for a literal leading @."`

	Expect      string   `name:"expect" default:"any" placeholder:"N|none|exists|any" help:"Expected revision, for optimistic concurrency control: append only if the stream is at revision N, is empty (none), or is not empty (exists). The default, any, skips the check."`
	ID          string   `name:"id" placeholder:"ID" help:"Event ID, for idempotent appends: a retry with the same ID is deduplicated (default: a random ID)."`
	Meta        []string `name:"meta" sep:"none" placeholder:"NAME=VALUE" help:"Metadata to store with the event. Repeatable."`
	Tag         []string `name:"tag" sep:"none" placeholder:"TAG" help:"Tag that readers can filter by. Repeatable."`
	ContentType string   `name:"content-type" placeholder:"TYPE" help:"Media type of the data (default: application/json for JSON, text/plain for other text)."`
	Version     uint32   `name:"schema-version" placeholder:"N" help:"Version of the data's format, which selects the version of the event type's schema to validate against (default 0)."`
	NoCreate    bool     `name:"no-create" help:"Fail if the topic does not exist, instead of creating it."`
}

// Help returns the detailed help for gesta append.
func (appendCmd) Help() string {
	return `Examples:

    gesta append orders/42 OrderPlaced '{"total": 12}' --expect none
    gesta append orders/42 NoteAdded "call back on Monday" --meta actor=ann
    gesta append orders/42 OrderPaid @payment.json --expect 2 --id payment-981`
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

func (c *appendCmd) Run(a *app) error {
	if err := checkArgOrder(c.Stream, c.Type, `gesta append orders/42 OrderPlaced '{"total": 12}'`); err != nil {
		return err
	}
	to, err := parseTarget(c.Stream)
	if err != nil {
		return err
	}
	expect, err := parseExpect(c.Expect)
	if err != nil {
		return err
	}
	event, err := c.event(a)
	if err != nil {
		return err
	}
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	result, err := server.Append(a.ctx, client.Append{Topic: to.topic, Key: to.key, Expect: expect, Events: []client.Event{event}}, c.options()...)
	if err != nil {
		return c.addHint(a, server, to, event.ID, err)
	}
	a.noteCreated(result.CreatedTopics)
	return c.print(a, to, event, result)
}

func (c *appendCmd) options() []client.AppendOption {
	if c.NoCreate {
		return []client.AppendOption{client.NoCreate()}
	}
	return nil
}

// event builds the event from the flags and the data argument.
func (c *appendCmd) event(a *app) (client.Event, error) {
	metadata, err := parseMetadata(c.Meta)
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
	e.Data, e.ContentType, err = a.readData(*c.Data, c.ContentType)
	return e, err
}

// parseExpect parses the value of --expect, and suggests a correction for a misspelled keyword.
func parseExpect(s string) (client.Expect, error) {
	e, err := client.ParseExpect(s)
	if err == nil {
		return e, nil
	}
	refused := errs.New(errs.Invalid, "invalid --expect %q: must be a revision number, none, exists or any", s).With("field", "expect")
	if near := nearest(s, []string{"none", "exists", "any"}); len(near) > 0 {
		return e, withHint(refused, "did you mean "+near[0]+"?")
	}
	return e, refused
}

// addHint adds recovery advice to the error of a failed append.
func (c *appendCmd) addHint(a *app, server *client.Client, to target, id string, err error) error {
	switch client.CodeOf(err) {
	case client.CodeUnknownOutcome:
		return withHint(err, "the event may have been written; it is safe to retry with "+flagWord("--id", id))
	case client.CodeConflict:
		return withHint(err, "to see the latest events, run: gesta read "+usertext.ShellWord(to.topic+"/"+to.key)+" --tail 10"+c.flags(a))
	case client.CodeNotFound:
		return a.topicHint(server, to.topic, err)
	}
	return err
}

func (a *app) noteCreated(topics []string) {
	for _, t := range topics {
		a.note("created topic %s", t)
	}
}

// print prints the result of a successful append, with notes about anything unexpected.
func (c *appendCmd) print(a *app, to target, e client.Event, r client.Result) error {
	at := r.Streams[0]
	if r.Repeated {
		a.note("duplicate event: it is already in the stream, so nothing was written")
	}
	if r.Overtaken {
		a.note("another Kafka producer wrote to this key first: the event was written at revision %d instead of the expected revision", at.LastRevision)
	}
	if !to.stream && at.FirstRevision == 1 && !r.Repeated {
		a.note("the event was appended without a key; to keep one stream per entity, append to %s/KEY", to.topic)
	}
	if c.json() {
		return a.printJSON(appendJSON{to.topic, to.key, e.Type, e.ID, at.LastRevision, at.LastOffset, r.Position, r.Repeated, r.Overtaken})
	}
	t := newTable(a.Out, c.width(a.Env), column{title: "offset", right: true}, column{title: "revision", right: true},
		column{title: "type", min: 10}, column{title: "stream", min: 10}, column{title: "id", min: 8})
	if err := t.row(number(at.LastOffset), number(at.LastRevision), e.Type, to.topic+"/"+to.key, e.ID); err != nil {
		return err
	}
	return t.flush()
}
