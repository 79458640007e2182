package subscription

import (
	"slices"
	"time"
	"unicode/utf16"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// subscription is one that was declared, as workers need it.
type subscription struct {
	name string
	// id is the name that its cursors are kept under, change the number of the change that made it what it is.
	id       string
	change   uint64
	declared time.Time
	spec     *resource.Subscription
	// from is where each of its scopes began in each shard that there was; others are read from their start.
	from []position.List
	// scopes are the parts of what it reads; nil: there is one, with all of it.
	scopes []resource.Scope
	// paused: nothing goes out. Before lanesOf gives each lane its own, pausedLanes are others that this holds for.
	paused      bool
	pausedLanes []int
	patient     bool // on_error is held back
	// reading is how its events are read, and mark that of the reading for its topics.
	reading event.Reading
	mark    uint64
}

// in is the subscription as one of its lanes has it.
func (s subscription) in(lane int) subscription {
	s.paused = s.paused || s.spec.Disabled || slices.Contains(s.pausedLanes, lane)
	s.pausedLanes = nil
	return s
}

// same reports whether a worker that was begun for one does for the other.
func (s *subscription) same(o *subscription) bool {
	return s.change == o.change && s.mark == o.mark && s.paused == o.paused && s.patient == o.patient
}

// lanes is how many it has in a shard: those of the declaration, for each scope.
func (s *subscription) lanes() int { return max(s.spec.Lanes, 1) * len(s.from) }

// scope is the number of a lane's scope.
func (s *subscription) scope(l Lane) int { return l.Number / max(s.spec.Lanes, 1) }

// start is where a lane began.
func (s *subscription) start(l Lane) position.Position { return startIn(s.from[s.scope(l)], l.Shard) }

// topics reports whether a lane reads a topic.
func (s *subscription) topics(l Lane) func(topic string) bool {
	if s.scopes == nil {
		return s.spec.Reads
	}
	return func(topic string) bool {
		return s.spec.Reads(topic) && resource.ScopeOf(s.scopes, topic) == s.scope(l)
	}
}

// begin reads where the scopes of a subscription began.
func (s *subscription) begin(r *resource.Resource) error {
	s.scopes = r.Scopes
	all := r.Scopes
	if all == nil {
		all = []resource.Scope{{From: r.From}}
	}
	for _, scope := range all {
		var from position.List
		if scope.From != "" {
			var err error
			if from, err = position.ParseList(scope.From); err != nil {
				return err
			}
		}
		s.from = append(s.from, from)
	}
	return nil
}

// counts reports whether going back would count things twice: only the user knows what their own statements do.
func (s *subscription) counts() bool {
	t := s.spec.To.Rows()
	return t != nil && len(t.Statements) > 0
}

// exact reports whether the receiver keeps the cursor.
func (s *subscription) exact() bool {
	return s.spec.To.Rows() != nil || s.spec.To.Kafka != nil && s.spec.To.Kafka.Exact()
}

// refills reports whether a table that was lost is to be filled again.
func (s *subscription) refills() bool {
	t := s.spec.To.Rows()
	return t != nil && t.OnLoss == "refill"
}

// subscriptions reads what is declared. One that this version cannot read is left out, and said.
func (m *Subscriptions) subscriptions(declared []resource.Resource) (all []subscription) {
	for i := range declared {
		r := &declared[i]
		s := subscription{name: r.Name, id: r.ID, change: r.Version().Change, declared: r.Version().Time, paused: r.Paused, pausedLanes: r.PausedLanes, patient: r.Patient}
		var err error
		if s.spec, err = r.Subscription(); err == nil {
			err = s.begin(r)
		}
		if err != nil {
			m.o.Logger.Error("ignoring a subscription with an unreadable definition", "subscription", r.Name, "error", err)
			continue
		}
		all = append(all, s)
	}
	return all
}

// usualBatch is how many events a Ledger has in one transaction, and a receiver in one delivery that does not say.
const usualBatch = 1000

// settings are how events are to go out.
func (s *subscription) settings() Settings {
	set := settingsOf(s.spec)
	set.Name = s.name
	if s.patient {
		set.OnError = WaitForIt
	}
	return set
}

// settingsOf are how a declaration wants its events to go out.
func settingsOf(s *resource.Subscription) Settings {
	set := Settings{
		Strict: s.Order == resource.Strict, Concurrency: max(s.Concurrency, 1), Batch: usualBatch, BatchBytes: 4 << 20,
		Attempts: 5, AtLeast: time.Minute, WindowBytes: 4 << 20, Window: 8192,
	}
	if s.Retry != nil {
		set.Attempts, set.AtLeast, set.Every = s.Retry.Attempts, time.Duration(s.Retry.AtLeast), time.Duration(s.Retry.Every)
	}
	if set.Every > 0 {
		set.AtLeast = 0
	}
	if h := s.To.HTTP; h != nil {
		set.Batch = max(h.Batch, 1)
	}
	if s.To.Entity != nil || s.To.Kind() == "" {
		set.Batch, set.Shared = 1, s.To.Entity == nil
	}
	set.OnError = map[string]Policy{
		resource.ParkEvent: ParkEvent, resource.Skip: SkipEvent, resource.Stop: StopAll, resource.Wait: WaitForIt,
	}[s.OnError]
	return set
}

// reads says which events a lane has.
func (m *Subscriptions) reads(s *subscription, lane Lane) (src Source, err error) {
	src = Source{Lane: lane, Start: s.start(lane), Refill: s.refills(), json: m.o.JSON, totals: m.totalsOf(s.id), memory: m.memory}
	if m.o.Cluster != nil {
		src.Cluster = m.o.Cluster()
	}
	spec := event.ReadSpec{Scope: event.ScopeAll, Types: texts(s.spec.Types), Tags: texts(s.spec.Tags), KeyPrefix: []byte(s.spec.KeyPrefix)}
	patterns := s.spec.Patterns()
	one := len(patterns) == 1 && event.CheckTopic(patterns[0]) == nil && s.scopes == nil
	if one {
		spec.Scope, spec.Topic = event.ScopeTopic, []byte(patterns[0])
	}
	if s.spec.Lanes > 1 {
		src.Keep = func(v *eventwire.View) bool { return LaneOf(v.Key, s.spec.Lanes) == lane.Number%s.spec.Lanes }
	}
	s.readBy(&src, &spec)
	spec.Removals = s.spec.To.Entity == nil && s.spec.To.ChiefOfState == nil // those take commands, and events that they know
	where := &condition{topics: s.topics(lane), all: one, keep: src.Keep, latest: src.latest, removals: spec.Removals}
	if s.spec.Where != "" {
		if where.where, err = m.o.Compile(string(s.spec.Where)); err != nil {
			return src, err
		}
	}
	if !one || s.spec.Where != "" || len(spec.Types) > len(s.spec.Types) {
		spec.Where = where
	}
	if s.spec.WithState {
		src.State = m.o.State
	}
	if s.spec.To.ChiefOfState != nil {
		src.State = asCarried
	}
	src.Spec = spec
	return src, nil
}

// readBy has events read as the schemas say that are declared beside the subscription.
func (s *subscription) readBy(src *Source, spec *event.ReadSpec) {
	if s.mark == 0 {
		return
	}
	if src.json = s.reading.Data; s.spec.Schema != resource.Stored {
		src.latest = &latest{s.reading, spec.Types}
		spec.Types = s.reading.Names(spec.Topic, spec.Types)
	}
}

// startIn is where a subscription began in a shard.
func startIn(from position.List, shard uint32) position.Position {
	for _, p := range from {
		if p.Shard == shard {
			return p
		}
	}
	return position.Position{}
}

func texts(all []string) (out [][]byte) {
	for _, t := range all {
		out = append(out, []byte(t))
	}
	return out
}

// LaneOf gives the lane of a stream, out of several. It parts streams as users of Akka and Chief of State part theirs: by Java's String.hashCode.
func LaneOf(key []byte, lanes int) int {
	hash := int32(0)
	for _, unit := range utf16.Encode([]rune(string(key))) {
		hash = 31*hash + int32(unit)
	}
	lane := int(hash) % lanes
	return max(lane, -lane)
}
