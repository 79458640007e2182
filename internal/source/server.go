package source

import (
	"cmp"
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// Store holds the resources and their paused state. The meta group implements it.
type Store interface {
	// Refresh waits until all changes made on any node before the call are visible on this node.
	Refresh(ctx context.Context) error
	Pause(ctx context.Context, kind, name string, on bool) error
	Resource(kind, name string) (resource.Resource, bool)
	Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
}

// Server implements the Sources gRPC service. A node handles the shards that it leads and forwards the request to the
// other nodes for the rest.
type Server struct {
	gestav1.UnimplementedSourcesServer
	local     *Sources
	store     Store
	callPeers peer.Broadcaster
}

// NewServer returns a Server.
func NewServer(sources *Sources, s Store, others peer.Broadcaster) *Server {
	return &Server{local: sources, store: s, callPeers: others}
}

// methodList is the peer method that returns the status of the named source, or of all, on the receiving node.
var methodList = peer.NewMethod[peer.Raw, *gestav1.ListSourcesResponse](gestav1.Sources_ListSources_FullMethodName)

// command is an operation on the workers of a source. The request is the source's name, and the response is the number
// of affected workers on the receiving node.
type command struct {
	method peer.Method[peer.Raw, int]
	run    func(s *Sources, ctx context.Context, name string) (parts int, err error)
}

var (
	commandRetry      = command{peer.NewMethod[peer.Raw, int]("sources/retry"), resumeWith("")}
	commandAccept     = command{peer.NewMethod[peer.Raw, int]("sources/accept"), resumeWith(Accept)}
	commandConfirm    = command{peer.NewMethod[peer.Raw, int]("sources/confirm-exclusions"), resumeWith(ConfirmExclusions)}
	commandResync     = command{peer.NewMethod[peer.Raw, int]("sources/resync"), resumeWith(Resync)}
	commandDrain      = command{peer.NewMethod[peer.Raw, int]("sources/drain"), (*Sources).Drain}
	commandWaitPaused = command{peer.NewMethod[peer.Raw, int]("sources/rest"), (*Sources).WaitPaused}
	commandRemove     = command{peer.NewMethod[peer.Raw, int]("sources/remove"), (*Sources).Remove}

	commandAwaitStreamed = command{peer.NewMethod[peer.Raw, int]("sources/await-streamed"), (*Sources).awaitStreamed}
)

func resumeWith(mode string) func(*Sources, context.Context, string) (int, error) {
	return func(s *Sources, ctx context.Context, name string) (int, error) { return s.Resume(ctx, name, mode) }
}

// A request waits this long for sources to be started or replaced. A status request waits only briefly, because it is
// how an operator finds a worker that does not stop.
const statusSyncTimeout, commandSyncTimeout = time.Second, 5 * time.Second

// runLocal executes a command on this node, once its sources reflect the current resources.
func (s *Server) runLocal(ctx context.Context, c command, name string) (parts int, err error) {
	s.local.waitStarted(ctx, name, s.shards(name), commandSyncTimeout)
	return c.run(s.local, ctx, name)
}

// localStatus returns the status of the sources on this node, once they reflect the current resources.
func (s *Server) localStatus(ctx context.Context, name string) *gestav1.ListSourcesResponse {
	s.local.waitStarted(ctx, name, s.shards(name), statusSyncTimeout)
	return &gestav1.ListSourcesResponse{Sources: s.local.Status(name)}
}

// ServePeers registers the handlers for other nodes' requests about the shards that this node leads.
func (s *Server) ServePeers(mux *peer.Mux) {
	methodList.Handle(mux, func(ctx context.Context, name peer.Raw) (*gestav1.ListSourcesResponse, error) {
		return s.localStatus(ctx, string(name)), nil
	})
	for _, c := range []command{
		commandRetry, commandAccept, commandConfirm, commandResync, commandDrain, commandWaitPaused, commandRemove,
		commandAwaitStreamed,
	} {
		c.method.Handle(mux, func(ctx context.Context, name peer.Raw) (int, error) {
			// The sender may have changed the source just before. An error is ignored, so that sources can be managed
			// while the meta group has no leader.
			refreshing, cancel := context.WithTimeout(ctx, statusSyncTimeout)
			defer cancel()
			_ = s.store.Refresh(refreshing)
			return s.runLocal(ctx, c, string(name))
		})
	}
}

// broadcast executes a command on all nodes and returns the first error. An unreachable node is an error only if
// the other nodes do not cover all of the source's shards. If all nodes respond and a shard is still not covered, the
// error is no_leader.
func (s *Server) broadcast(ctx context.Context, c command, name string) error {
	parts, err := s.runLocal(ctx, c, name)
	var unreachable error
	for _, a := range c.method.Broadcast(ctx, s.callPeers, peer.Raw(name)) {
		switch errs.CodeOf(a.Err) {
		case errs.Unavailable, errs.UnknownOutcome:
			unreachable = cmp.Or(unreachable, a.Err)
			continue
		}
		err = cmp.Or(err, a.Err)
		parts += a.Response
	}
	missing := name != "" && parts < len(s.shards(name))
	switch {
	case err != nil:
		return err
	case unreachable != nil && (missing || name == ""):
		return unreachable
	case missing:
		return errs.New(errs.NoLeader, "source %s is unavailable because its shard has no leader; retry", name)
	}
	return nil
}

// shards returns the shards on which a source runs.
func (s *Server) shards(name string) []uint32 {
	r, declared := findSourceResource(s.store, name)
	if !declared {
		return nil
	}
	if spec, _, err := sourceOf(&r); r.Shard == 0 && err == nil {
		return s.local.opts.Topics.Shards(spec.SingleTopic())
	}
	return []uint32{r.Shard}
}

// checkExists returns a not_found error if the source does not exist.
func (s *Server) checkExists(ctx context.Context, name string) error {
	if _, declared := findSourceResource(s.store, name); declared || name == "" {
		return nil
	}
	if err := s.store.Refresh(ctx); err != nil {
		return err
	}
	if _, declared := findSourceResource(s.store, name); !declared {
		return errs.New(errs.NotFound, "source %.80q not found; see `gesta get source`", name).With("field", "name")
	}
	return nil
}

// ListSources lists the sources of all nodes. Sources that no node reports are included with a state that explains why.
func (s *Server) ListSources(ctx context.Context, q *gestav1.ListSourcesRequest) (*gestav1.ListSourcesResponse, error) {
	if err := s.checkExists(ctx, q.GetName()); err != nil {
		return nil, err
	}
	return s.clusterStatus(ctx, q.GetName()), nil
}

// clusterStatus returns the status of the named source, or of all sources if name is empty, on every shard.
func (s *Server) clusterStatus(ctx context.Context, name string) *gestav1.ListSourcesResponse {
	list := s.localStatus(ctx, name)
	for _, other := range methodList.Collect(ctx, s.callPeers, peer.Raw(name)) {
		list.Sources = append(list.Sources, other.GetSources()...)
	}
	s.addMissing(name, list)
	slices.SortStableFunc(list.GetSources(), func(a, b *gestav1.SourceStatus) int {
		return cmp.Or(cmp.Compare(a.GetSource(), b.GetSource()), cmp.Compare(a.GetShard(), b.GetShard()))
	})
	return list
}

// addMissing adds to list a status for each shard of the named source, or of all sources if name is empty, that no node
// reported.
func (s *Server) addMissing(name string, list *gestav1.ListSourcesResponse) {
	there := map[string][]uint32{}
	for _, one := range list.GetSources() {
		there[one.GetSource()] = append(there[one.GetSource()], one.GetShard())
	}
	declared := sourceResources(s.store)
	for i := range declared {
		r := &declared[i]
		if name != "" && name != r.Name {
			continue
		}
		for _, shard := range s.shards(r.Name) {
			if slices.Contains(there[r.Name], shard) {
				continue
			}
			missing := &gestav1.SourceStatus{Source: r.Name, Shard: shard, State: Starting, Reason: "status unavailable: the shard has no leader", LagUnknown: true}
			if r.Paused {
				missing.State = Paused
			}
			list.Sources = append(list.Sources, missing)
		}
	}
}

// PauseSource stores the paused state in the source's resource and returns once the source has stopped.
func (s *Server) PauseSource(ctx context.Context, q *gestav1.PauseSourceRequest) (*gestav1.PauseSourceResponse, error) {
	resp := &gestav1.PauseSourceResponse{}
	if err := s.checkExists(ctx, q.GetName()); err != nil {
		return resp, err
	}
	if q.GetDrain() {
		if err := requireName(q.GetName()); err != nil {
			return resp, err
		}
		if err := s.Drain(ctx, q.GetName()); err != nil {
			return resp, err
		}
	}
	return resp, s.pauseAndWait(ctx, q.GetName())
}

// Drain waits until a source has committed every change that was made upstream before the call. It does not pause it.
func (s *Server) Drain(ctx context.Context, name string) error {
	return s.broadcast(ctx, commandDrain, name)
}

// pauseAndWait pauses a source and waits until it has stopped. A source whose shard has no leader counts as stopped.
func (s *Server) pauseAndWait(ctx context.Context, name string) error {
	if err := s.pause(ctx, name, true); err != nil {
		return err
	}
	if err := s.broadcast(ctx, commandWaitPaused, name); errs.CodeOf(err) != errs.NoLeader {
		return err
	}
	return nil
}

// pause sets the paused state of a source, or of all sources if name is empty.
func (s *Server) pause(ctx context.Context, name string, on bool) error {
	for _, r := range sourceResources(s.store) {
		if name != "" && r.Name != name || r.Paused == on {
			continue
		}
		if err := s.store.Pause(ctx, r.Kind, r.Name, on); err != nil {
			return err
		}
	}
	return nil
}

func requireName(name string) error {
	if name == "" {
		return errs.New(errs.Invalid, "a source name is required").With("field", "name")
	}
	return nil
}

// ResumeSource resumes a source. Any acceptance or confirmation is committed before the source restarts. An
// acceptance skips the changes before the new start position, so the call then also waits for that position.
func (s *Server) ResumeSource(ctx context.Context, q *gestav1.ResumeSourceRequest) (*gestav1.ResumeSourceResponse, error) {
	resp := &gestav1.ResumeSourceResponse{}
	if err := s.checkExists(ctx, q.GetName()); err != nil {
		return resp, err
	}
	if q.GetConfirmExclusions() {
		if err := s.confirmExclusions(ctx, q.GetName()); err != nil {
			return resp, err
		}
	}
	if q.GetAcceptHistory() {
		return resp, s.acceptHistory(ctx, q.GetName())
	}
	return resp, s.resume(ctx, q.GetName())
}

// acceptHistory resumes a source with the upstream system's current history.
func (s *Server) acceptHistory(ctx context.Context, name string) error {
	if err := requireName(name); err != nil {
		return err
	}
	listing, cancel := context.WithTimeout(ctx, statusSyncTimeout)
	defer cancel()
	failedAt := lastFailure(s.clusterStatus(listing, name)) // the status shows this error until a feed has opened
	if err := s.broadcast(ctx, commandAccept, name); err != nil {
		return err
	}
	if err := s.resume(ctx, name); err != nil {
		return err
	}
	s.awaitCapture(ctx, name, failedAt)
	return nil
}

// resume clears a source's paused state and cancels its backoff.
func (s *Server) resume(ctx context.Context, name string) error {
	if err := s.pause(ctx, name, false); err != nil {
		return err
	}
	if err := s.broadcast(ctx, commandRetry, name); errs.CodeOf(err) != errs.NoLeader && errs.CodeOf(err) != errs.Unavailable {
		return err
	}
	return nil // an unreachable node retries on its own
}

// confirmExclusions records in a source's checkpoint that the operator has confirmed exclude_columns.
func (s *Server) confirmExclusions(ctx context.Context, name string) error {
	if err := requireName(name); err != nil {
		return err
	}
	r, _ := findSourceResource(s.store, name)
	if spec, _, err := sourceOf(&r); err != nil || spec.Postgres == nil && spec.MySQL == nil {
		return errs.New(errs.Invalid, "%s is not a PostgreSQL or MySQL source, so it has no exclude_columns to confirm",
			name).With("field", "confirm_exclusions")
	}
	return s.broadcast(ctx, commandConfirm, name)
}

// ResyncSource requests a new snapshot. A paused source takes it when it is resumed.
func (s *Server) ResyncSource(ctx context.Context, q *gestav1.ResyncSourceRequest) (*gestav1.ResyncSourceResponse, error) {
	resp := &gestav1.ResyncSourceResponse{}
	if err := cmp.Or(requireName(q.GetName()), s.checkExists(ctx, q.GetName())); err != nil {
		return resp, err
	}
	r, _ := findSourceResource(s.store, q.GetName())
	if r.Kind == resource.KindTopic {
		return resp, errs.New(errs.Invalid, "cannot resync topic %s: records deleted from Kafka cannot be read again; continue with the remaining records using `gesta sources resume %[1]s --accept-history`", q.GetName()).With("field", "name")
	}
	if spec, err := r.Source(); err == nil && spec.IsOutbox() {
		return resp, errs.New(errs.Invalid, "cannot resync an outbox: its earlier rows have been deleted; "+
			"continue with new rows using `gesta sources resume %s --accept-history`", q.GetName()).With("field", "name")
	}
	if spec, err := r.Source(); err == nil && spec.Kafka != nil {
		return resp, errs.New(errs.Invalid, "cannot resync a Kafka source; continue with the remaining records using "+
			"`gesta sources resume %s --accept-history`, or read from the start with a new source and topic", q.GetName()).With("field", "name")
	}
	return resp, s.broadcast(ctx, commandResync, q.GetName())
}

// Remove stops a source that is being deleted and drops the objects that it created upstream. It is idempotent.
func (s *Server) Remove(ctx context.Context, name string) error {
	if err := s.pauseAndWait(ctx, name); err != nil {
		return err
	}
	return s.broadcast(ctx, commandRemove, name)
}
