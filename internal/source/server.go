package source

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Store keeps what is declared, and what is paused; the meta group does.
type Store interface {
	// Refresh waits until what was changed anywhere before the call is seen here.
	Refresh(ctx context.Context) error
	Pause(ctx context.Context, kind, name string, on bool) error
	Resource(kind, name string) (resource.Resource, bool)
	Declared(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
}

// Server is the service Sources. A node answers for the shards that it leads, and asks the others for theirs.
type Server struct {
	gestav1.UnimplementedSourcesServer
	here   *Sources
	store  Store
	others func(ctx context.Context, method string, body []byte) []Answer
}

// Answer is that of another node.
type Answer struct {
	Body []byte
	Err  error
}

// NewServer makes one. others asks all other nodes the same, which answer by AnswerPeer.
func NewServer(here *Sources, s Store, others func(ctx context.Context, method string, body []byte) []Answer) *Server {
	return &Server{here: here, store: s, others: others}
}

// What a node asks the others to do with the parts of a source that they lead. The question is the source's name, the answer the number
// of the parts.
const (
	askRetry   = "sources/retry"
	askAccept  = "sources/accept"
	askConfirm = "sources/confirm-exclusions"
	askResync  = "sources/resync"
	askDrain   = "sources/drain"
	askRest    = "sources/rest"
	askRemove  = "sources/remove"
)

// do does here what a node may ask for; known is false for anything else.
func (s *Server) do(ctx context.Context, what, name string) (parts int, known bool, err error) {
	switch what {
	case askRetry:
		parts, err = s.here.Resume(ctx, name, "")
	case askAccept:
		parts, err = s.here.Resume(ctx, name, Accept)
	case askConfirm:
		parts, err = s.here.Resume(ctx, name, ConfirmExclusions)
	case askResync:
		parts, err = s.here.Resume(ctx, name, Resync)
	case askDrain:
		parts, err = s.here.Drain(ctx, name)
	case askRest:
		parts, err = s.here.Rest(ctx, name)
	case askRemove:
		parts, err = s.here.Remove(ctx, name)
	default:
		return 0, false, nil
	}
	return parts, true, err
}

// AnswerPeer answers another node for the shards that are led here; handled is false for what is not asked of sources.
func (s *Server) AnswerPeer(ctx context.Context, method string, body []byte) (answer []byte, handled bool, err error) {
	if method == gestav1.Sources_ListSources_FullMethodName {
		answer, err = proto.Marshal(&gestav1.ListSourcesResponse{Sources: s.here.Status(string(body))})
		return answer, true, err
	}
	parts, handled, err := s.do(ctx, method, string(body))
	return strconv.AppendInt(nil, int64(parts), 10), handled, err
}

// everywhere does something at all nodes, and gives the first error. A node that is away matters as long as nobody else answers for its
// shards. A shard that nobody answers for is no_leader.
func (s *Server) everywhere(ctx context.Context, what, name string) error {
	parts, _, err := s.do(ctx, what, name)
	var away error
	for _, a := range s.others(ctx, what, []byte(name)) {
		switch errs.CodeOf(a.Err) {
		case errs.Unavailable, errs.UnknownOutcome:
			away = cmp.Or(away, a.Err)
			continue
		}
		n, wrong := strconv.Atoi(string(a.Body))
		if err = cmp.Or(err, a.Err); a.Err == nil {
			err = cmp.Or(err, wrong)
		}
		parts += n
	}
	missing := name != "" && parts < s.parts(name)
	switch {
	case err != nil:
		return err
	case away != nil && (missing || name == ""):
		return away
	case missing:
		return errs.New(errs.NoLeader, "source %s is unavailable because its shard has no leader; retry", name)
	}
	return nil
}

// parts is how many workers a source has.
func (s *Server) parts(name string) int { return len(s.shards(name)) }

// shards are those where a source works.
func (s *Server) shards(name string) []uint32 {
	r, declared := find(s.store, name)
	if !declared {
		return nil
	}
	if spec, _, err := sourceOf(&r); r.Shard == 0 && err == nil {
		return s.here.o.Topics.Shards(spec.Single())
	}
	return []uint32{r.Shard}
}

// known is not_found for a source that is not declared.
func (s *Server) known(ctx context.Context, name string) error {
	if _, declared := find(s.store, name); declared || name == "" {
		return nil
	}
	if err := s.store.Refresh(ctx); err != nil {
		return err
	}
	if _, declared := find(s.store, name); !declared {
		return errs.New(errs.NotFound, "source %.80q not found; see `gesta get source`", name).With("field", "name")
	}
	return nil
}

// ListSources lists the sources of all nodes. Those for which nobody answers are there too, and say so.
func (s *Server) ListSources(ctx context.Context, q *gestav1.ListSourcesRequest) (*gestav1.ListSourcesResponse, error) {
	if err := s.known(ctx, q.GetName()); err != nil {
		return nil, err
	}
	list := &gestav1.ListSourcesResponse{Sources: s.here.Status(q.GetName())}
	for _, a := range s.others(ctx, gestav1.Sources_ListSources_FullMethodName, []byte(q.GetName())) {
		var there gestav1.ListSourcesResponse
		if a.Err == nil && proto.Unmarshal(a.Body, &there) == nil {
			list.Sources = append(list.Sources, there.GetSources()...)
		}
	}
	s.addMissing(q.GetName(), list)
	slices.SortStableFunc(list.GetSources(), func(a, b *gestav1.SourceStatus) int {
		return cmp.Or(cmp.Compare(a.GetSource(), b.GetSource()), cmp.Compare(a.GetShard(), b.GetShard()))
	})
	return list, nil
}

func (s *Server) addMissing(name string, list *gestav1.ListSourcesResponse) {
	there := map[string][]uint32{}
	for _, one := range list.GetSources() {
		there[one.GetSource()] = append(there[one.GetSource()], one.GetShard())
	}
	declared := declaredSources(s.store)
	for i := range declared {
		r := &declared[i]
		if name != "" && name != r.Name {
			continue
		}
		for _, shard := range s.shards(r.Name) {
			if slices.Contains(there[r.Name], shard) {
				continue
			}
			missing := &gestav1.SourceStatus{Source: r.Name, Shard: shard, State: Starting, Reason: "status unavailable: the shard has no leader"}
			if r.Paused {
				missing.State = Paused
			}
			list.Sources = append(list.Sources, missing)
		}
	}
}

// PauseSource pauses one where it is declared, so that it stays paused, and answers when it stands still.
func (s *Server) PauseSource(ctx context.Context, q *gestav1.PauseSourceRequest) (*gestav1.PauseSourceResponse, error) {
	answer := &gestav1.PauseSourceResponse{}
	if err := s.known(ctx, q.GetName()); err != nil {
		return answer, err
	}
	if q.GetDrain() {
		if err := oneAlone(q.GetName()); err != nil {
			return answer, err
		}
		if err := s.everywhere(ctx, askDrain, q.GetName()); err != nil {
			return answer, err
		}
	}
	return answer, s.rest(ctx, q.GetName())
}

// rest pauses a source, and waits until it stands still. One that nobody leads does.
func (s *Server) rest(ctx context.Context, name string) error {
	if err := s.pause(ctx, name, true); err != nil {
		return err
	}
	if err := s.everywhere(ctx, askRest, name); errs.CodeOf(err) != errs.NoLeader {
		return err
	}
	return nil
}

// pause pauses one where it is declared, or lets it go on; an empty name stands for all.
func (s *Server) pause(ctx context.Context, name string, on bool) error {
	for _, r := range declaredSources(s.store) {
		if name != "" && r.Name != name || r.Paused == on {
			continue
		}
		if err := s.store.Pause(ctx, r.Kind, r.Name, on); err != nil {
			return err
		}
	}
	return nil
}

func oneAlone(name string) error {
	if name == "" {
		return errs.New(errs.Invalid, "a source name is required").With("field", "name")
	}
	return nil
}

// ResumeSource lets a source go on. What it is to accept is in the log before it begins.
func (s *Server) ResumeSource(ctx context.Context, q *gestav1.ResumeSourceRequest) (*gestav1.ResumeSourceResponse, error) {
	answer := &gestav1.ResumeSourceResponse{}
	if err := s.known(ctx, q.GetName()); err != nil {
		return answer, err
	}
	if q.GetConfirmExclusions() {
		if err := s.confirmExclusions(ctx, q.GetName()); err != nil {
			return answer, err
		}
	}
	if q.GetAcceptHistory() {
		if err := oneAlone(q.GetName()); err != nil {
			return answer, err
		}
		if err := s.everywhere(ctx, askAccept, q.GetName()); err != nil {
			return answer, err
		}
	}
	if err := s.pause(ctx, q.GetName(), false); err != nil {
		return answer, err
	}
	if err := s.everywhere(ctx, askRetry, q.GetName()); errs.CodeOf(err) != errs.NoLeader && errs.CodeOf(err) != errs.Unavailable {
		return answer, err
	}
	return answer, nil // who is away tries by itself
}

// confirmExclusions records in a source's checkpoint that the operator has confirmed exclude_columns.
func (s *Server) confirmExclusions(ctx context.Context, name string) error {
	if err := oneAlone(name); err != nil {
		return err
	}
	r, _ := find(s.store, name)
	if spec, _, err := sourceOf(&r); err != nil || spec.Postgres == nil && spec.MySQL == nil {
		return errs.New(errs.Invalid, "%s is not a PostgreSQL or MySQL source, so it has no exclude_columns to confirm",
			name).With("field", "confirm_exclusions")
	}
	return s.everywhere(ctx, askConfirm, name)
}

// ResyncSource reads everything anew. A source that is paused does so when it is resumed.
func (s *Server) ResyncSource(ctx context.Context, q *gestav1.ResyncSourceRequest) (*gestav1.ResyncSourceResponse, error) {
	answer := &gestav1.ResyncSourceResponse{}
	if err := cmp.Or(oneAlone(q.GetName()), s.known(ctx, q.GetName())); err != nil {
		return answer, err
	}
	r, _ := find(s.store, q.GetName())
	if r.Kind == resource.KindTopic {
		return answer, errs.New(errs.Invalid, "cannot resync topic %s: records deleted from Kafka cannot be read again; continue with the remaining records using `gesta sources resume %[1]s --accept-history`", q.GetName()).With("field", "name")
	}
	if spec, err := r.Source(); err == nil && spec.Outbox() {
		return answer, errs.New(errs.Invalid, "cannot resync an outbox: its earlier rows have been deleted; "+
			"continue with new rows using `gesta sources resume %s --accept-history`", q.GetName()).With("field", "name")
	}
	if spec, err := r.Source(); err == nil && spec.Kafka != nil {
		return answer, errs.New(errs.Invalid, "cannot resync a Kafka source; continue with the remaining records using "+
			"`gesta sources resume %s --accept-history`, or read from the start with a new source and topic", q.GetName()).With("field", "name")
	}
	return answer, s.everywhere(ctx, askResync, q.GetName())
}

// Remove has a source that is to be deleted stand still, and drops what it has made in the other system. It may be repeated.
func (s *Server) Remove(ctx context.Context, name string) error {
	if err := s.rest(ctx, name); err != nil {
		return err
	}
	return s.everywhere(ctx, askRemove, name)
}
