package committed

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// resourceKinds maps the kinds of documents that can be deleted to the kinds of their resources.
var resourceKinds = map[document.Kind]string{document.KindIngestable: resource.KindSource, document.KindSyncable: resource.KindSubscription}

// translate returns the resources that implement the current version of a document. The documents that it refers to
// must exist in c.
func (s *session) translate(ctx context.Context, c *catalog, e entry) ([]*gestav1.ResourceFile, error) {
	var spec any
	var err error
	switch d := e.current().Document; {
	case d.Database != nil:
		return nil, nil
	case d.Type != nil:
		return typeResources(c, e), nil
	case d.Ingestable != nil:
		spec, err = s.source(ctx, c, e.current())
	default:
		spec, err = s.subscription(ctx, c, e.current())
	}
	if err != nil {
		return nil, err
	}
	return []*gestav1.ResourceFile{resourceFile(resourceKinds[e.kind], e.id, spec)}, nil
}

// resourceFile encodes a resource as JSON, which is valid YAML.
func resourceFile(kind, id string, spec any) *gestav1.ResourceFile {
	fields := map[string]json.RawMessage{}
	text, _ := json.Marshal(spec) // the specifications always encode, as objects
	_ = json.Unmarshal(text, &fields)
	fields["kind"], fields["name"] = json.RawMessage(strconv.Quote(kind)), json.RawMessage(strconv.Quote(nameOf(id)))
	text, _ = json.Marshal(fields)
	return &gestav1.ResourceFile{Text: text}
}

func (v *version) enforcesJSONSchema() bool { return v.Type.Validate && !v.Type.Protobuf }

// typeResources returns a type's topic, and its schema if any version has a JSON Schema to validate.
func typeResources(c *catalog, e entry) []*gestav1.ResourceFile {
	files := []*gestav1.ResourceFile{resourceFile(resource.KindTopic, e.id, resource.Topic{})}
	spec := resource.EventSchema{Topic: nameOf(e.id), Type: resource.TypeUpsert, Mode: resource.Enforce, Versions: map[string]resource.SchemaVersion{}}
	if c.receivesStaged(e.id) {
		spec.Mode = resource.Observe
	}
	validates := false
	for _, v := range e.versions {
		text := "{}"
		if v.enforcesJSONSchema() {
			text, validates = string(schema.WithStandardFormats([]byte(v.Type.Schema))), true
		}
		spec.Versions[strconv.Itoa(v.Number)] = resource.SchemaVersion{JSON: resource.Document(text)}
	}
	if validates {
		files = append(files, resourceFile(resource.KindSchema, e.id, spec))
	}
	return files
}

func (s *session) source(ctx context.Context, c *catalog, v *version) (*resource.Source, error) {
	in := v.Ingestable
	url, err := s.resourceText(ctx, connectionOf(&in.Database))
	spec := &resource.Source{Topic: nameOf(in.Topics[0].Rows.Topic)}
	var tables []string
	for _, t := range in.Topics {
		rows := withColumns(t.Rows, v.Columns[t.Rows.Topic])
		rows.ExactFormat = slices.Contains(v.ExactFormat, rows.Topic)
		rows.Topic, rows.SchemaVersion = nameOf(rows.Topic), c.get(document.KindType, rows.Topic).current().Number
		spec.Committed, tables = append(spec.Committed, rows), append(tables, rows.Tables...)
	}
	if in.Dialect == document.MySQL {
		spec.MySQL = &resource.MySQLSource{URL: url, Tables: tables}
	} else {
		spec.Postgres = &resource.PostgresSource{URL: url, Tables: tables, OnGap: resource.OnGapResync}
		if !v.OwnSlot {
			spec.Postgres.Slot, spec.Postgres.Publication, spec.Postgres.ManagePublication = in.Slot, in.Publication, true
		}
	}
	return spec, err
}

func (s *session) subscription(ctx context.Context, c *catalog, d *version) (spec *resource.Subscription, err error) {
	spec = &resource.Subscription{
		Topic: nameOf(d.Delivery().Topic), Types: []string{resource.TypeUpsert, resource.TypeDelete}, Schema: resource.SchemaStored,
		From: resource.FromStart, Order: resource.OrderStrict, OnError: resource.OnErrorParkEvent, To: &resource.To{},
	}
	if d.start.Offset > 0 {
		spec.From = "pos:" + d.start.String()
	}
	if d.Delivery().AlwaysCurrent {
		spec.Schema = "latest" // see Server.Migrations
	}
	if d.Webhook != nil {
		spec.To.HTTP, err = s.webhook(ctx, d.Webhook, c.get(document.KindType, d.Webhook.Topic).current().Name)
		return spec, err
	}
	// A row that the table rejects becomes a dead letter within a second. An unavailable database uses up no attempts.
	spec.Retry = &resource.Retry{Attempts: 3, Every: resource.Duration(200 * time.Millisecond)}
	db := c.get(document.KindDatabase, d.Table.Database).current().Database
	url, err := s.resourceText(ctx, connectionOf(db))
	if len(d.Table.Topics) > 1 {
		for _, id := range d.Table.Topics {
			spec.Topic, spec.Topics = "", append(spec.Topics, nameOf(id))
		}
	}
	if table := tableMapping(c, db.Dialect, d); db.Dialect == document.MySQL {
		spec.To.MySQL = &resource.MySQL{URL: url, Table: table}
	} else {
		spec.To.Postgres = &resource.Postgres{URL: url, Table: table}
	}
	return spec, err
}

func (s *session) webhook(ctx context.Context, w *document.Webhook, typeName string) (to *resource.HTTP, err error) {
	to = &resource.HTTP{
		PerCommit: true, Timeout: resource.Duration(w.Timeout), Headers: map[string]resource.Text{},
		Committed: &resource.CommittedWebhook{TypeID: w.Topic, TypeName: typeName, Method: w.Method},
	}
	for name, value := range w.Headers {
		if to.Headers[name], err = s.resourceText(ctx, template{Field: value.Field, Text: value.Text}); err != nil {
			return nil, err
		}
	}
	to.URL, err = s.resourceText(ctx, template{Field: w.URL.Field, Text: w.URL.Text})
	return to, err
}

// apply applies the resources of a document with the options in q, and returns the notes about a source.
func (s *session) apply(ctx context.Context, c *catalog, e entry, q *gestav1.ApplyResourcesRequest) (notes []string, err error) {
	if q.Files, err = s.translate(ctx, c, e); err != nil || len(q.Files) == 0 {
		return nil, err
	}
	applied, err := gestav1.NewResourcesClient(s.admin).ApplyResources(ctx, q)
	if code := errs.CodeOf(err); code == errs.Invalid || code == errs.TooLarge || code == errs.Exists {
		message := inDocumentTerms(errs.As(err).Message)
		if e.kind == document.KindType {
			return nil, document.FieldError("type.schema", "cannot be used: %s", message)
		}
		return nil, errs.New(errs.Invalid, "%s", message)
	}
	for _, effect := range applied.GetEffects() {
		if effect.GetKind() == resource.KindSource {
			notes = append(notes, effect.GetNotes()...)
		}
	}
	return notes, err
}
