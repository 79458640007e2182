package apply

import (
	"cmp"
	"context"
	"log/slog"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/base/text/yamltext"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// StoreReader reads the resources on this node.
type StoreReader interface {
	// Resources returns the resources of a kind, sorted by name, and the current resource version. An empty kind
	// selects all.
	Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	Resource(kind, name string) (resource.Resource, bool)
	ResourceVersion() uint64
}

// Store holds resources. The meta group implements it.
type Store interface {
	StoreReader
	// Refresh waits until all changes that were committed before the call are visible on this node.
	Refresh(ctx context.Context) error
	// Plan returns the effects that ApplyResources would have now.
	Plan(a resource.ChangeSet) (effects []resource.Effect, change uint64, err error)
	ApplyResources(ctx context.Context, a resource.ChangeSet) (effects []resource.Effect, change uint64, err error)
	DeleteResource(ctx context.Context, kind, name string, expect *uint64) error
}

// LogReader reads the stored events.
type LogReader interface {
	// Shards returns the shard numbers.
	Shards() []uint32
	// Read reads events, from whichever nodes lead the shards.
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	// Topics yields each topic and its number of events.
	Topics(yield func(name string, events uint64) bool)
}

// Log provides access to the stored events.
type Log interface {
	LogReader
	// DeleteTopic deletes an empty topic.
	DeleteTopic(ctx context.Context, caller admin.Caller, name string) error
}

// Options holds the dependencies of a Server.
type Options struct {
	Store  Store
	Log    Log
	Access Authorizer
	// Definitions returns the retained definitions of the captured tables in a shard. It may be nil.
	Definitions func(ctx context.Context, shard uint32) ([]*tabledef.Table, error)
	// AuthorizeExternal returns an error if the caller may not apply resources that connect to external systems.
	AuthorizeExternal func(caller admin.Caller) error
	// CheckRules validates the resulting access rules, and returns notes for the applied ones. Unless force is set, it
	// rejects rules that would lock out the caller. It may be nil.
	CheckRules func(caller admin.Caller, rules, declared []authz.Rule, force bool) (notes map[string][]string, err error)
	// TrySource checks on this node that the upstream of a source or Kafka-backed topic would work. The notes are
	// warnings for the operator. An Invalid error means that the resource itself is wrong. by is the schema view to
	// use, or nil for the current one. TrySink and TryIssuer do the same for a subscription and an OIDC issuer.
	TrySource tryFunc
	TrySink   func(ctx context.Context, s *resource.Subscription, timeout time.Duration) (notes []string, err error)
	TryIssuer func(ctx context.Context, i *resource.Issuer) (notes []string, err error)
	// TryOwners validates an entry of an ownership, and tests it on recent events.
	TryOwners func(ctx context.Context, t resource.OwnedTopic, by event.SchemaView) (notes []string, err error)
	// PrepareBackup checks the store of a backup on all nodes and, unless dryRun is set, creates its repository. The
	// results are as for TrySource.
	PrepareBackup func(ctx context.Context, r *resource.Resource, dryRun bool) (notes []string, err error)
	// RemoveSource pauses a source and drops the objects that it created upstream.
	RemoveSource func(ctx context.Context, name string) error
	// WaitSchemaEnforced waits until a schema change has been written to the shards' logs. It returns the position from
	// which the change is enforced, and the shards that have not confirmed it. It may be nil.
	WaitSchemaEnforced func(ctx context.Context, change uint64) (from string, left []uint32)
	// HandlerService returns the service that has a handler for an entity kind, or "" if there is none. It may be nil.
	HandlerService func(kind string) string
	// SnapshotType returns the snapshot type and version that a kind's newest handler writes, or "" if they are
	// unknown. It may be nil.
	SnapshotType func(kind string) (state string, version uint32)
	// StateAfter returns an entity's state after an event, for a subscription with that state_version. It may be nil.
	StateAfter stateFunc
	// EstimateRemoval estimates what a retention policy would delete now. It may be nil.
	EstimateRemoval func(ctx context.Context, topic string, k *resource.RetentionPolicy) (Removal, error)
	// LostByPolicy reports whether a topic has lost events to retention or compaction. It may be nil.
	LostByPolicy func(ctx context.Context, topic string) (bool, error)
	// ConstraintStatus returns the status of a unique constraint. It may be nil.
	ConstraintStatus func(ctx context.Context, r *resource.Resource) *gestav1.ConstraintStatus
	// Lanes returns the status of a subscription. It may be nil.
	Lanes func(context.Context, *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error)
	// WaitApplied waits briefly until subscriptions and sources run the current resource version. It may be nil.
	WaitApplied func(ctx context.Context)
	// ViewHolders returns the services whose connected processes have a started view.
	ViewHolders func(ctx context.Context, view string) []string
	// Attached may be nil.
	Attached AttachedBuilds
	// Refold is set during development, when a new build replaces the types of all others.
	Refold bool
	// MaintainsViews is set if this node maintains views.
	MaintainsViews bool
	// CheckSummary returns why a view cannot have one of its summaries. It is called only with MaintainsViews.
	CheckSummary func(view string, spec *resource.View, name string) error
	// Self is this node's name in Nodes.
	Self   string
	Nodes  Nodes
	Logger *slog.Logger
}

// The types of the Options that several checkers use.
type (
	tryFunc   = func(ctx context.Context, r *resource.Resource, by event.SchemaView, timeout time.Duration) ([]string, error)
	stateFunc = func(ctx context.Context, kind, key string, revision uint64, version *uint32) (*event.State, error)
)

// Server implements the Resources service. It leaves the rules of each kind to that kind's checker.
type Server struct {
	gestav1.UnimplementedResourcesServer
	pipeline
	store       Store
	log         LogReader
	catalog     catalog
	entities    entityFinder
	expiry      *expiryMonitor
	waitApplied func(ctx context.Context)
}

// New returns a Server.
func New(o Options) *Server {
	s := &Server{store: o.Store, log: o.Log, waitApplied: o.WaitApplied}
	s.entities = entityFinder{log: o.Log, handlerService: o.HandlerService}
	s.pipeline = newPipeline(&o, s.entities)
	s.catalog = catalog{store: o.Store, log: o.Log, permissions: s.permissions}
	s.expiry = &expiryMonitor{store: o.Store, checkers: s.checkers, entities: s.entities, logger: o.Logger}
	return s
}

// ListResources returns the resources of one kind, or of all kinds.
func (s *Server) ListResources(ctx context.Context, q *gestav1.ListResourcesRequest) (*gestav1.ListResourcesResponse, error) {
	if err := s.permissions.authorizeKind(ctx, q.GetKind()); err != nil {
		return nil, err
	}
	if q.GetKind() != "" {
		if err := resource.CheckKind(q.GetKind()); err != nil {
			return nil, err
		}
	}
	if err := s.store.Refresh(ctx); err != nil {
		return nil, err
	}
	all, change, _ := s.store.Resources(q.GetKind())
	list := &gestav1.ListResourcesResponse{Change: change}
	for i := range all {
		if resource.CheckName(all[i].Kind, all[i].Name) == nil && s.permissions.sees(ctx, &all[i]) { // internal resources cannot be applied
			list.Resources = append(list.Resources, resourceMessage(&all[i]))
		}
	}
	return list, nil
}

// resourceMessage converts the current version of a resource to its API message, with passwords redacted.
func resourceMessage(r *resource.Resource) *gestav1.Resource {
	v := r.Version()
	return &gestav1.Resource{
		Kind: r.Kind, Name: r.Name, Change: v.Change, Time: timestamppb.New(v.Time), Actor: v.Actor, Paused: r.Paused,
		SpecJson: resource.Redact(r.Kind, v.Spec),
	}
}

// catalog looks up resources on behalf of a caller.
type catalog struct {
	store       Store
	log         LogReader
	permissions permissions
}

// find returns a resource that the caller may manage, including the effects of all acknowledged changes.
func (c catalog) find(ctx context.Context, kind, name string) (resource.Resource, error) {
	if err := cmp.Or(c.permissions.authorizeKind(ctx, kind), resource.CheckKind(kind)); err != nil {
		return resource.Resource{}, err
	}
	if err := c.store.Refresh(ctx); err != nil {
		return resource.Resource{}, err
	}
	found := c.resolve(ctx, kind, name)
	if len(found) == 0 {
		all, _, _ := c.store.Resources(kind)
		var names []string
		for i := range all {
			if c.permissions.sees(ctx, &all[i]) {
				names = append(names, resource.PlainViewName(all[i].Name))
			}
		}
		hint := suggest.DidYouMean(name, names)
		if _, undeclared := topicsWith(c.log, nil)[name]; undeclared && kind == resource.KindTopic {
			hint = ": the topic was created implicitly by an append; see `gesta topics`"
		}
		return resource.Resource{}, errs.New(errs.NotFound, "%s resource %s not found%s", kind, name, hint).With(kind, name)
	}
	r := found[0]
	return r, c.permissions.authorizeStored(ctx, &r, r.Version())
}

// GetResource returns one resource.
func (s *Server) GetResource(ctx context.Context, q *gestav1.GetResourceRequest) (*gestav1.GetResourceResponse, error) {
	r, err := s.catalog.find(ctx, q.GetKind(), q.GetName())
	if err != nil {
		return nil, err
	}
	return &gestav1.GetResourceResponse{Resource: resourceMessage(&r)}, nil
}

// ListResourceVersions returns the versions of a resource, newest first.
func (s *Server) ListResourceVersions(ctx context.Context, q *gestav1.ListResourceVersionsRequest) (*gestav1.ListResourceVersionsResponse, error) {
	r, err := s.catalog.find(ctx, q.GetKind(), q.GetName())
	if err != nil {
		return nil, err
	}
	list := &gestav1.ListResourceVersionsResponse{}
	for i := len(r.Versions) - 1; i >= 0; i-- {
		v := &r.Versions[i]
		if err := s.permissions.authorizeStored(ctx, &r, v); err != nil {
			return nil, err
		}
		m := &gestav1.ResourceVersion{Change: v.Change, Time: timestamppb.New(v.Time), Actor: v.Actor, SpecJson: resource.Redact(r.Kind, v.Spec)}
		if i > 0 {
			m.Differences = differences(r.Kind, r.Versions[i-1].Spec, v.Spec)
		}
		if q.GetYaml() {
			var text strings.Builder
			if err := yamltext.WriteResource(&text, r.Kind, r.Name, m.SpecJson); err != nil {
				return nil, err
			}
			m.Yaml = proto.String(text.String())
		}
		list.Versions = append(list.Versions, m)
	}
	return list, nil
}

// differences returns the fields that differ between two specs of a resource, as API messages.
func differences(kind string, was, now []byte) (all []*gestav1.ResourceDifference) {
	for _, d := range resource.Differences(kind, was, now) {
		all = append(all, &gestav1.ResourceDifference{Field: d.Field, WasJson: d.Old, NowJson: d.New})
	}
	return all
}

// GetResourceSchema returns the JSON Schema of a resource kind.
func (s *Server) GetResourceSchema(_ context.Context, q *gestav1.GetResourceSchemaRequest) (*gestav1.GetResourceSchemaResponse, error) {
	schema, err := resource.Schema(q.GetKind())
	return &gestav1.GetResourceSchemaResponse{SchemaJson: schema}, err
}
