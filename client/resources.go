package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Resource is an applied resource, such as a topic or a subscription with its sink.
type Resource struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Change is the number of the change that created this version. All resources share one sequence of changes.
	Change uint64    `json:"change"`
	Time   time.Time `json:"time"`
	// Actor is the subject that applied it, or empty if unknown.
	Actor string `json:"actor,omitempty"`
	// Paused is true if the resource is paused until it is explicitly resumed.
	Paused bool `json:"paused,omitempty"`
	// Spec is the applied specification, without default values.
	Spec json.RawMessage `json:"spec"`
}

// ResourceVersion is one version in the history of a resource.
type ResourceVersion struct {
	Change uint64          `json:"change"`
	Time   time.Time       `json:"time"`
	Actor  string          `json:"actor,omitempty"`
	Spec   json.RawMessage `json:"spec"`
	// Differences lists the changes from the previous version.
	Differences []Difference `json:"differences,omitempty"`
}

// ResourceEffect describes the effect that an apply had, or would have, on a resource.
type ResourceEffect struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Action is created, changed, renamed or unchanged.
	Action      string       `json:"action"`
	Differences []Difference `json:"differences,omitempty"`
	// Events is an upper bound on the backlog of a new subscription. Its filter may exclude some of the events.
	Events uint64 `json:"events,omitempty"`
	// Notes lists warnings that do not prevent the change.
	Notes []string `json:"notes,omitempty"`
}

// Difference is a changed field of a resource. Its values are JSON, or nil if the field is absent.
type Difference struct {
	Field string          `json:"field"`
	Was   json.RawMessage `json:"was,omitempty"`
	Now   json.RawMessage `json:"now,omitempty"`
}

// Declarations is a file of YAML or JSON resources, separated by ---. Name is optional and appears in error messages.
type Declarations struct {
	Name string
	Text []byte
}

// ApplyOption configures a change to resources.
type ApplyOption func(*applyOptions)

// applyOptions is the result of applying ApplyOptions.
type applyOptions struct {
	dryRun, force, immediately bool
	expect                     *uint64
	attached                   []*gestav1.ResourceFile
}

// DryRun reports the effects without changing anything.
func DryRun() ApplyOption { return func(a *applyOptions) { a.dryRun = true } }

// ExpectChange makes the call fail with CodeConflict unless n is the latest change to any resource.
func ExpectChange(n uint64) ApplyOption { return func(a *applyOptions) { a.expect = &n } }

// Immediately enforces retention policies without the one-hour grace period or any delay after a clock jump. Every
// event is still retained for at least one minute.
func Immediately() ApplyOption { return func(a *applyOptions) { a.immediately = true } }

// Force applies resources even if they cannot work yet, for example because a secret is missing or an external system
// is unreachable.
func Force() ApplyOption { return func(a *applyOptions) { a.force = true } }

// Attachments sends the files that schemas refer to with @. Their names must match those references, relative to the
// resource file.
func Attachments(files ...Declarations) ApplyOption {
	return func(a *applyOptions) { a.attached = append(a.attached, resourceFiles(files)...) }
}

// resourceFiles copies files into their messages.
func resourceFiles(files []Declarations) (all []*gestav1.ResourceFile) {
	for _, f := range files {
		all = append(all, &gestav1.ResourceFile{Name: f.Name, Text: bytes.Clone(f.Text)})
	}
	return all
}

func applyOptionsOf(opts []ApplyOption) (a applyOptions) {
	for _, o := range opts {
		o(&a)
	}
	return a
}

// Apply atomically creates or updates resources. It returns the effect on each and the number of the latest change.
// Omitted fields take their defaults, and resources that are not mentioned are left unchanged.
//
// Errors: CodeInvalid, with one line for each problem that gives its file and line number; CodeConflict;
// CodeUnavailable; CodeUnknownOutcome, after which it is safe to apply the same resources again.
func (c *Client) Apply(ctx context.Context, texts []Declarations, opts ...ApplyOption) ([]ResourceEffect, uint64, error) {
	a := applyOptionsOf(opts)
	req := &gestav1.ApplyResourcesRequest{DryRun: a.dryRun, Force: a.force, Now: a.immediately, Expect: a.expect, Attachments: a.attached}
	req.Files = resourceFiles(texts)
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ApplyResourcesResponse, error) {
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

// startupTimeout is the least default timeout of Start and EnsureResources.
const startupTimeout = time.Minute

// EnsureResources applies resources at the startup of an application, and is safe to call from all of its replicas at
// once. It is like [Client.Apply], but also retries concurrent changes and unknown outcomes, and waits for a cluster
// that is not running yet. If ctx has no deadline, it gives up after a minute or Options.Timeout, whichever is longer.
func (c *Client) EnsureResources(ctx context.Context, yaml string) ([]ResourceEffect, error) {
	ctx, cancel := timeout(ctx, max(c.opts.Timeout, startupTimeout))
	defer cancel()
	deadline, _ := ctx.Deadline()
	cutoff := retryCutoff(deadline, deadlineMargin(time.Until(deadline)))
	var tried attempts
	for {
		effects, _, err := c.Apply(ctx, []Declarations{{Text: []byte(yaml)}})
		var e *Error
		if !errors.As(err, &e) {
			return effects, err
		}
		tried.failed(e)
		concurrent := e.Code == CodeConflict && e.Details["actual"] != ""
		if !e.retryable() && !concurrent || sleep(ctx, retryDelay(tried.n)) != nil {
			return nil, tried.finalError(e)
		}
		if time.Now().After(cutoff) {
			return nil, tried.finalError(e.withDeadlineExceeded())
		}
	}
}

// Resources returns the resources of a kind, or of all kinds if kind is empty, and the number of the latest change.
func (c *Client) Resources(ctx context.Context, kind string) ([]Resource, uint64, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListResourcesResponse, error) {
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

// Resource returns one resource. Errors: CodeNotFound.
func (c *Client) Resource(ctx context.Context, kind, name string) (Resource, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.GetResourceResponse, error) {
		return gestav1.NewResourcesClient(conn).GetResource(ctx, &gestav1.GetResourceRequest{Kind: kind, Name: name})
	})
	if err != nil {
		return Resource{}, err
	}
	return resourceOf(m.GetResource()), nil
}

// ResourceVersions returns up to 20 retained versions of a resource, newest first. Errors: CodeNotFound.
func (c *Client) ResourceVersions(ctx context.Context, kind, name string) ([]ResourceVersion, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListResourceVersionsResponse, error) {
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

// RollbackResource restores the version of a resource that the given change created, or the previous version if change
// is 0. Errors: CodeNotFound, CodeConflict.
func (c *Client) RollbackResource(ctx context.Context, kind, name string, change uint64, opts ...ApplyOption) (ResourceEffect, uint64, error) {
	a := applyOptionsOf(opts)
	req := &gestav1.RollbackResourceRequest{Kind: kind, Name: name, Change: change, DryRun: a.dryRun, Expect: a.expect}
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.RollbackResourceResponse, error) {
		return gestav1.NewResourcesClient(conn).RollbackResource(ctx, req)
	})
	if err != nil {
		return ResourceEffect{}, 0, err
	}
	return resourceEffectOf(m.GetEffect()), m.GetChange(), nil
}

// DeleteResource deletes a resource and its checkpoints. A topic must be empty. For a source, the objects that it
// created upstream are dropped first. [Force] deletes a source even if that fails, and a schema even if it is used to
// read events. Options other than Force and [ExpectChange] are ignored.
//
// Errors: CodeNotFound, CodeInvalid, CodeConflict, CodeUnavailable.
func (c *Client) DeleteResource(ctx context.Context, kind, name string, opts ...ApplyOption) error {
	a := applyOptionsOf(opts)
	req := &gestav1.DeleteResourceRequest{Kind: kind, Name: name, Expect: a.expect, Force: a.force}
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.DeleteResourceResponse, error) {
		return gestav1.NewResourcesClient(conn).DeleteResource(ctx, req)
	})
	return err
}

// DeletionPlan describes what [Client.DeleteResource] would do.
type DeletionPlan struct {
	// Notes lists the consequences, including the affected readers.
	Notes []string `json:"notes,omitempty"`
	// Obstacles lists the reasons why a deletion without [Force] would fail.
	Obstacles []string `json:"obstacles,omitempty"`
	// Change is the number of the latest change, for [ExpectChange].
	Change uint64 `json:"change"`
}

// PlanResourceDeletion reports the consequences of deleting a resource, and changes nothing. Errors: CodeNotFound.
func (c *Client) PlanResourceDeletion(ctx context.Context, kind, name string) (DeletionPlan, error) {
	req := &gestav1.PlanResourceDeletionRequest{Kind: kind, Name: name}
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.PlanResourceDeletionResponse, error) {
		return gestav1.NewResourcesClient(conn).PlanResourceDeletion(ctx, req)
	})
	return DeletionPlan{Notes: m.GetNotes(), Obstacles: m.GetObstacles(), Change: m.GetChange()}, err
}

// ResourceSchema returns the JSON Schema for resources of a kind, or of all kinds if kind is empty.
func (c *Client) ResourceSchema(ctx context.Context, kind string) ([]byte, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.GetResourceSchemaResponse, error) {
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
