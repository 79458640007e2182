package client

import (
	"context"
	"encoding/json"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Resource is one that is declared: a topic, or a subscription with what it delivers to.
type Resource struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Change made this version; the changes of all resources are counted together.
	Change uint64    `json:"change"`
	Time   time.Time `json:"time"`
	// Actor is who declared it; empty: not known.
	Actor string `json:"actor,omitempty"`
	// Paused: nothing goes out until somebody resumes it.
	Paused bool `json:"paused,omitempty"`
	// Spec is what was declared, without what has its default.
	Spec json.RawMessage `json:"spec"`
}

// ResourceVersion is what a resource was from a change on.
type ResourceVersion struct {
	Change uint64          `json:"change"`
	Time   time.Time       `json:"time"`
	Actor  string          `json:"actor,omitempty"`
	Spec   json.RawMessage `json:"spec"`
	// Differences are those from the version before it.
	Differences []Difference `json:"differences,omitempty"`
}

// ResourceEffect is what became of a resource, or would.
type ResourceEffect struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Action is created, changed, renamed or unchanged.
	Action      string       `json:"action"`
	Differences []Difference `json:"differences,omitempty"`
	// Events is how many events a new subscription has before it, at most: its filter may leave some out.
	Events uint64 `json:"events,omitempty"`
	// Notes are what should be known, and does not stand in the way.
	Notes []string `json:"notes,omitempty"`
}

// Difference is a field of a declaration that is another one. Its values are JSON; nil: it is not there.
type Difference struct {
	Field string          `json:"field"`
	Was   json.RawMessage `json:"was,omitempty"`
	Now   json.RawMessage `json:"now,omitempty"`
}

// Declarations is a text with declarations in YAML or JSON; several are parted by ---. Name is for messages, and may be empty.
type Declarations struct {
	Name string
	Text []byte
}

// ApplyOption changes how resources are declared.
type ApplyOption func(*applying)

type applying struct {
	dry, force, now bool
	expect          *uint64
	attached        []*gestav1.ResourceFile
}

// DryRun changes nothing: the answer says what would change.
func DryRun() ApplyOption { return func(a *applying) { a.dry = true } }

// ExpectChange declares only if this is the newest change of any resource; otherwise it fails with CodeConflict.
func ExpectChange(n uint64) ApplyOption { return func(a *applying) { a.expect = &n } }

// Immediately enforces retention policies without the one-hour grace period or any delay after a clock jump.
func Immediately() ApplyOption { return func(a *applying) { a.now = true } }

// Force declares also what does not work now: a secret that is missing, a system that does not answer.
func Force() ApplyOption { return func(a *applying) { a.force = true } }

// Attachments sends the files that schemas name with an @. Their names are those, as seen from where the declaration's own file is.
func Attachments(files ...Declarations) ApplyOption {
	return func(a *applying) {
		for _, f := range files {
			a.attached = append(a.attached, &gestav1.ResourceFile{Name: f.Name, Text: f.Text})
		}
	}
}

func applyingOf(opts []ApplyOption) (a applying) {
	for _, o := range opts {
		o(&a)
	}
	return a
}

// Apply declares resources; all of it holds, or nothing. It gives what became of each, and the number of the newest change. What a
// declaration leaves out has its default, and what is not named stays. Errors: CodeInvalid lists every problem, one a line, with file and
// line; CodeConflict, CodeUnavailable, CodeUnknownOutcome: declaring the same again is safe.
func (c *Client) Apply(ctx context.Context, texts []Declarations, opts ...ApplyOption) ([]ResourceEffect, uint64, error) {
	a := applyingOf(opts)
	req := &gestav1.ApplyResourcesRequest{DryRun: a.dry, Force: a.force, Now: a.now, Expect: a.expect, Attachments: a.attached}
	for _, t := range texts {
		req.Files = append(req.Files, &gestav1.ResourceFile{Name: t.Name, Text: t.Text})
	}
	m, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.ApplyResourcesResponse, error) {
		return gestav1.NewResourcesClient(conn).ApplyResources(ctx, req)
	})
	if err != nil {
		return nil, 0, err
	}
	effects := make([]ResourceEffect, len(m.GetEffects()))
	for i, e := range m.GetEffects() {
		effects[i] = resourceEffectOf(e)
	}
	return effects, m.GetChange(), nil
}

// Resources lists what is declared of a kind, or of all with "", and gives the number of the newest change.
func (c *Client) Resources(ctx context.Context, kind string) ([]Resource, uint64, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.ListResourcesResponse, error) {
		return gestav1.NewResourcesClient(conn).ListResources(ctx, &gestav1.ListResourcesRequest{Kind: kind})
	})
	if err != nil {
		return nil, 0, err
	}
	all := make([]Resource, len(m.GetResources()))
	for i, r := range m.GetResources() {
		all[i] = resourceOf(r)
	}
	return all, m.GetChange(), nil
}

// Resource gives one that is declared. Errors: CodeNotFound.
func (c *Client) Resource(ctx context.Context, kind, name string) (Resource, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.GetResourceResponse, error) {
		return gestav1.NewResourcesClient(conn).GetResource(ctx, &gestav1.GetResourceRequest{Kind: kind, Name: name})
	})
	if err != nil {
		return Resource{}, err
	}
	return resourceOf(m.GetResource()), nil
}

// ResourceVersions lists the versions of a resource that are kept, up to 20, the newest first. Errors: CodeNotFound.
func (c *Client) ResourceVersions(ctx context.Context, kind, name string) ([]ResourceVersion, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.ListResourceVersionsResponse, error) {
		return gestav1.NewResourcesClient(conn).ListResourceVersions(ctx, &gestav1.ListResourceVersionsRequest{Kind: kind, Name: name})
	})
	if err != nil {
		return nil, err
	}
	all := make([]ResourceVersion, len(m.GetVersions()))
	for i, v := range m.GetVersions() {
		all[i] = ResourceVersion{
			Change: v.GetChange(), Time: timeOf(v.GetTime()), Actor: v.GetActor(), Spec: v.GetSpecJson(), Differences: differencesOf(v.GetDifferences()),
		}
	}
	return all, nil
}

// RollbackResource declares a resource as it was from a change on; 0: as it was before. Errors: CodeNotFound, CodeConflict.
func (c *Client) RollbackResource(ctx context.Context, kind, name string, change uint64, opts ...ApplyOption) (ResourceEffect, uint64, error) {
	a := applyingOf(opts)
	req := &gestav1.RollbackResourceRequest{Kind: kind, Name: name, Change: change, DryRun: a.dry, Expect: a.expect}
	m, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.RollbackResourceResponse, error) {
		return gestav1.NewResourcesClient(conn).RollbackResource(ctx, req)
	})
	if err != nil {
		return ResourceEffect{}, 0, err
	}
	return resourceEffectOf(m.GetEffect()), m.GetChange(), nil
}

// DeleteResource forgets a resource, with the places up to which its events went out; a topic must be empty. What a
// source has made in the other system is dropped first; Force deletes the source though that fails, and a schema by which events
// are read. Of the options only Force and ExpectChange have a meaning. Errors: CodeNotFound, CodeInvalid, CodeConflict,
// CodeUnavailable.
func (c *Client) DeleteResource(ctx context.Context, kind, name string, opts ...ApplyOption) error {
	a := applyingOf(opts)
	req := &gestav1.DeleteResourceRequest{Kind: kind, Name: name, Expect: a.expect, Force: a.force}
	_, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.DeleteResourceResponse, error) {
		return gestav1.NewResourcesClient(conn).DeleteResource(ctx, req)
	})
	return err
}

// ResourceSchema gives the JSON Schema of what can be declared of a kind, or of all with "".
func (c *Client) ResourceSchema(ctx context.Context, kind string) ([]byte, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.GetResourceSchemaResponse, error) {
		return gestav1.NewResourcesClient(conn).GetResourceSchema(ctx, &gestav1.GetResourceSchemaRequest{Kind: kind})
	})
	return m.GetSchemaJson(), err
}

func resourceOf(m *gestav1.Resource) Resource {
	return Resource{
		Kind: m.GetKind(), Name: m.GetName(), Change: m.GetChange(), Time: timeOf(m.GetTime()), Actor: m.GetActor(), Paused: m.GetPaused(), Spec: m.GetSpecJson(),
	}
}

func resourceEffectOf(m *gestav1.ResourceEffect) ResourceEffect {
	return ResourceEffect{
		Kind: m.GetKind(), Name: m.GetName(), Action: m.GetAction(), Differences: differencesOf(m.GetDifferences()), Events: m.GetEvents(), Notes: m.GetNotes(),
	}
}

func differencesOf(ms []*gestav1.ResourceDifference) (all []Difference) {
	for _, m := range ms {
		all = append(all, Difference{Field: m.GetField(), Was: m.WasJson, Now: m.NowJson})
	}
	return all
}
