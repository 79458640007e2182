package meta

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/resource"
)

// Limits on resources, all of which are held in memory and in every snapshot.
const (
	maxVersions      = 20
	maxResourceBytes = 4 << 20
	maxResources     = 10_000
)

// ref identifies a resource.
type ref struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

// refOf returns the ref of a resource.
func refOf(r *resource.Resource) ref { return ref{r.Kind, r.Name} }

// key returns the resource's key in state.Resources. Keys sort by kind and then by name.
func (r ref) key() string { return r.Kind + "/" + r.Name }

// resourcesOf returns the resources of a kind, sorted by name.
func (s *state) resourcesOf(kind string) []resource.Resource { return listResources(s.Resources, kind) }

// listResources returns the resources of a kind from a map by ref.key. An empty kind selects all but the
// recorded types.
func listResources(m ordered.Map[resource.Resource], kind string) (all []resource.Resource) {
	if kind != "" {
		kind = ref{Kind: kind}.key()
	}
	for _, r := range m.Range(kind, "") {
		if kind != "" || r.Kind != resource.KindTypes {
			all = append(all, r)
		}
	}
	return all
}

// setResource adds or replaces a resource.
func (s *state) setResource(r resource.Resource) {
	s.Resources.Set(refOf(&r).key(), r)
	s.markViewed(&r)
}

// MarshalText encodes a ref as its key.
func (r ref) MarshalText() ([]byte, error) { return []byte(r.key()), nil }

// UnmarshalText decodes the output of MarshalText.
func (r *ref) UnmarshalText(b []byte) error {
	kind, name, ok := strings.Cut(string(b), "/")
	if *r = (ref{kind, name}); !ok {
		return fmt.Errorf("invalid resource reference %q", b)
	}
	return nil
}

// applyResources applies a set of resources atomically. If any part is rejected, the state is unchanged.
func (s *state) applyResources(a *resource.ChangeSet) ([]resource.Effect, error) {
	if a.Expect != nil && *a.Expect != s.ResourceVersion {
		return nil, errs.New(errs.Conflict, "resources were modified concurrently (version %d, expected %d); review the diff and apply again", s.ResourceVersion, *a.Expect).
			With("actual", fmt.Sprint(s.ResourceVersion))
	}
	next := *s
	next.ResourceVersion++
	effects := make([]resource.Effect, len(a.Items))
	for _, topics := range []bool{true, false} { // Apply topics first, since other resources refer to them.
		for i := range a.Items {
			if (a.Items[i].Kind == resource.KindTopic) != topics {
				continue
			}
			var err error
			if effects[i], err = next.put(&a.Items[i], a); err != nil {
				return nil, err
			}
		}
	}
	if !resource.HasChanges(effects) {
		return effects, nil
	}
	if err := next.checkSourceCycles(a); err != nil {
		return nil, err
	}
	if err := next.applyAudit(a); err != nil {
		return nil, err
	}
	if err := next.checkKafkaLoops(a); err != nil {
		return nil, err
	}
	if err := next.checkSchemas(a); err != nil {
		return nil, err
	}
	if err := next.checkConstraints(); err != nil {
		return nil, err
	}
	if err := next.checkBackups(a); err != nil {
		return nil, err
	}
	if next.Resources.Len() > maxResources {
		return nil, errs.New(errs.TooLarge, "%d resources would exceed the fixed limit of %d; delete unused resources", next.Resources.Len(), maxResources).With("limit", "resources")
	}
	if err := next.trimVersions(); err != nil {
		return nil, err
	}
	if err := next.checkSize(); err != nil {
		return nil, err
	}
	next.ResourcesIndex = next.Index
	*s = next
	return effects, nil
}

// put applies one resource.
func (s *state) put(d *resource.Item, a *resource.ChangeSet) (resource.Effect, error) {
	was, known, err := s.rename(d)
	if err != nil {
		return resource.Effect{}, err
	}
	if d.Kind == resource.KindTopic {
		if err := s.putTopic(d, a); err != nil {
			return resource.Effect{}, err
		}
	}
	if s.Topics.At(d.Name).Kafka != "" && d.Kind == resource.KindSource {
		return resource.Effect{}, errs.New(errs.Exists, "the name %s is used by the source of a Kafka-backed topic; choose another name for this source", d.Name).With("field", "name")
	}
	if err := s.checkActionKind(d); err != nil {
		return resource.Effect{}, err
	}
	shard, err := s.putSource(d, was.Shard, a)
	if err != nil {
		return resource.Effect{}, err
	}
	version := resource.Version{Change: s.ResourceVersion, Time: a.Time, Actor: a.Actor, Service: a.Service, Spec: d.Spec}
	version.Pending, version.Locks = pendingOf(d, a, known), d.Locks
	isStarted := d.Kind == resource.KindSubscription && (was.Started || d.Started || a.Service != "")
	if !known {
		created := resource.Resource{
			Kind: d.Kind, Name: d.Name, ID: s.newResourceID(d.Name, a.Salt), Versions: []resource.Version{version},
			From: d.From, Scopes: d.Scopes, Shard: shard, Paused: d.Paused, Started: isStarted,
		}
		created.UpdateRetention(nil, a.Time, d.SkipGracePeriod)
		s.setResource(created)
		return resource.Effect{Action: resource.Created, New: created}, nil
	}
	now, action := was, resource.Unchanged
	if now.Name = d.Name; was.Name != d.Name {
		action = resource.Renamed
	}
	if !bytes.Equal(was.Version().Spec, d.Spec) {
		action = resource.Changed
		now.Versions = append(slices.Clone(was.Versions), version)
		now.Versions = now.Versions[max(0, len(now.Versions)-retainedVersions(d.Kind)):]
		if d.Scopes != nil {
			now.Scopes = d.Scopes
		}
		if d.Recreate {
			now.ID, now.From, now.Scopes = s.newResourceID(d.Name, a.Salt), d.From, nil
		}
	}
	if action == resource.Changed || d.SkipGracePeriod {
		now.UpdateRetention(&was, a.Time, d.SkipGracePeriod)
	}
	now.Started = isStarted
	if action == resource.Unchanged && (now.Retention != was.Retention || now.Started != was.Started) {
		action = resource.Changed
	}
	s.setResource(now)
	return resource.Effect{Action: action, Old: &was, New: now}, nil
}

// retainedVersions returns the maximum number of versions of a resource.
func retainedVersions(kind string) int {
	if kind == resource.KindTypes { // they cannot be rolled back
		return 1
	}
	return maxVersions
}

// rename finds the resource that an item replaces, and frees its old name.
func (s *state) rename(d *resource.Item) (was resource.Resource, known bool, err error) {
	was, known = s.Resources.Get(ref{d.Kind, d.Name}.key())
	if d.PreviousName == "" {
		return was, known, nil
	}
	old, exists := s.Resources.Get(ref{d.Kind, d.PreviousName}.key())
	switch {
	case known && exists:
		return was, known, errs.New(errs.Exists, "cannot rename %s %s to %s: both exist; delete one, or remove the `was` field (the previous name)", d.Kind, d.PreviousName, d.Name).With("field", "was")
	case known: // already renamed
		return was, known, nil
	case !exists:
		return was, known, errs.New(errs.NotFound, "cannot rename %s %s to %s: not found; correct the `was` field (the previous name), or remove it to create a new resource", d.Kind, d.PreviousName, d.Name).With("field", "was")
	case d.Kind == resource.KindTopic:
		return was, known, errs.New(errs.Invalid, "cannot rename topic %s: its name is stored in its events", d.PreviousName).With("field", "was")
	}
	s.Resources.Delete(ref{d.Kind, d.PreviousName}.key())
	if s.Feature >= levelFormerNames {
		kept := old.FormerNames[max(0, len(old.FormerNames)-maxVersions+1):]
		old.FormerNames = append(slices.Clone(kept), old.Name)
	}
	return old, true, nil
}

// newResourceID returns an ID for use in external systems. It is readable, and unique across clusters and over time.
func (s *state) newResourceID(name, salt string) string {
	const maxPrefix = 32 // PostgreSQL limits the whole identifier to 63 bytes
	plain := strings.Map(func(r rune) rune {
		if r == '.' || r == '-' || r == '@' {
			return '_'
		}
		return r
	}, strings.ToLower(name[:min(len(name), maxPrefix)]))
	prefix := fmt.Sprintf("%s_%d_", plain, s.ResourceVersion)
	taken := s.summarize().resourceIDs.counts // by other names in the same change that have the same prefix
	id := prefix + salt
	for n := 2; taken.Has(id); n++ {
		id = fmt.Sprintf("%s%d_%s", prefix, n, salt)
	}
	return id
}

// putTopic creates a topic from its resource, or updates its mutable settings.
func (s *state) putTopic(d *resource.Item, a *resource.ChangeSet) error {
	var wanted resource.Topic
	if err := json.Unmarshal(d.Spec, &wanted); err != nil {
		return errs.New(errs.Invalid, "cannot decode topic %s: %w", d.Name, err)
	}
	l := Layout{Shards: wanted.Shards, Partitions: wanted.Partitions, Colocate: wanted.Colocate}
	t, exists := s.Topics.Get(d.Name)
	if !exists {
		if err := s.addTopic(&Topic{Name: d.Name, Created: a.Time}, &l, a.MaxTopics); err != nil {
			return err
		}
		t = s.Topics.At(d.Name)
	} else if err := s.checkSameLayout(&t, &l); err != nil {
		return err
	}
	kafkaTopic := ""
	if wanted.Kafka != nil {
		kafkaTopic = wanted.Kafka.Topic
	}
	if err := s.checkBacking(&t, kafkaTopic); err != nil {
		return err
	}
	t.Reserved, t.Kafka = wanted.Writers == resource.WritersHandler, kafkaTopic
	s.Topics.Set(d.Name, t)
	return nil
}

// checkSameLayout rejects a change to a topic's layout. Omitted fields stay unchanged.
func (s *state) checkSameLayout(t *Topic, l *Layout) error {
	other, colocated := s.Topics.Get(l.Colocate)
	switch {
	case l.Partitions > 0 && l.Partitions != len(t.shards()),
		len(l.Shards) > 0 && !slices.Equal(l.Shards, t.shards()),
		l.Colocate != "" && !(colocated && slices.Equal(other.shards(), t.shards())):
		return errs.New(errs.Conflict, "cannot change the layout of topic %s (shard %s) after creation; %s", t.Name, joinNumbers(t.shards()),
			t.layoutRemedy("omit shards, partitions and colocate, or copy the events to a new topic")).
			With("topic", t.Name)
	}
	return nil
}

// trimVersions drops the oldest versions until the resources fit in maxResourceBytes. Current versions are never
// dropped.
func (s *state) trimVersions() error {
	total := s.summarize().specBytes
	if total <= maxResourceBytes {
		return nil
	}
	var old []oldVersion
	for key, r := range s.Resources.All() {
		for i := range len(r.Versions) - 1 {
			old = append(old, oldVersion{key, r.Versions[i].Change, len(r.Versions[i].Spec)})
		}
	}
	slices.SortStableFunc(old, func(a, b oldVersion) int { return cmp.Compare(a.version, b.version) })
	for _, v := range old {
		if total <= maxResourceBytes {
			return nil
		}
		r := s.Resources.At(v.key)
		r.Versions = r.Versions[1:]
		s.setResource(r)
		total -= v.bytes
	}
	if total <= maxResourceBytes {
		return nil
	}
	return errs.New(errs.TooLarge, "resources total %d bytes, exceeding the fixed limit of %d; delete unused resources", total, maxResourceBytes).With("limit", "declared_bytes")
}

// oldVersion is a superseded version of a resource.
type oldVersion struct {
	key     string
	version uint64
	bytes   int
}

// resourceDeletion is the command that deletes a resource.
type resourceDeletion struct {
	Ref    ref     `json:"of"`
	Expect *uint64 `json:"expect,omitempty"`
}

// errResourceNotFound returns the error for a resource that has not been applied.
func errResourceNotFound(r ref) error {
	return errs.New(errs.NotFound, "%s %s not found among the applied resources", r.Kind, r.Name).With(r.Kind, r.Name)
}

// deleteResource deletes a resource and increases the resource version.
func (s *state) deleteResource(w *resourceDeletion) error {
	if !s.Resources.Has(w.Ref.key()) {
		return errResourceNotFound(w.Ref)
	}
	if kind, is := action.KindOf(w.Ref.Name); is {
		return errs.New(errs.Invalid, "cannot delete subscription %s: it is built in, and delivers actions to kind %s; pause it instead", w.Ref.Name, kind).With("field", "name")
	}
	if w.Expect != nil && *w.Expect != s.ResourceVersion {
		return errs.New(errs.Conflict, "resources were modified concurrently (version %d, expected %d); review them and retry", s.ResourceVersion, *w.Expect).With("actual", fmt.Sprint(s.ResourceVersion))
	}
	s.Resources.Delete(w.Ref.key())
	s.ResourceVersion++
	s.ResourcesIndex = s.Index
	return nil
}

// pause is the command that pauses or resumes resources.
type pause struct {
	// Refs lists the resources. If it is empty, the command applies to all.
	Refs []ref `json:"of,omitempty"`
	On   bool  `json:"on,omitempty"`
	// Auto sets Resource.AutoPaused. Releases that ignore it lose only the explanation of the pause.
	Auto bool `json:"auto,omitempty"`
	// Retention applies the command to the retention policies of topics instead.
	Retention bool `json:"retention,omitempty"`
	// Lane, if set, restricts the command to one of a subscription's Lanes.
	Lane  *int `json:"lane,omitempty"`
	Lanes int  `json:"lanes,omitempty"`
	// RetryForever, if set, changes only Resource.RetryForever.
	RetryForever *bool `json:"patient,omitempty"`
	// Timeline, if set, becomes the Resource.Timeline of a backup or view.
	Timeline string `json:"timeline,omitempty"`
}

// apply applies the command to one resource.
func (p *pause) apply(r *resource.Resource) {
	switch {
	case p.RetryForever != nil:
		r.RetryForever = *p.RetryForever
		return
	case p.Retention:
		pauseRetention(r, p.On)
		return
	case p.Lane == nil:
		r.Paused, r.AutoPaused, r.PausedLanes = p.On, p.Auto, nil
		r.Timeline = cmp.Or(p.Timeline, r.Timeline)
		return
	case r.Paused: // all its lanes are paused
		r.PausedLanes = nil
		for lane := range p.Lanes {
			r.PausedLanes = append(r.PausedLanes, lane)
		}
	}
	rest := slices.DeleteFunc(slices.Clone(r.PausedLanes), func(lane int) bool { return lane == *p.Lane })
	if p.On {
		rest = append(rest, *p.Lane)
		slices.Sort(rest)
	}
	r.Paused, r.AutoPaused, r.PausedLanes = false, false, rest
}

// pause applies a pause command to all its resources, or to none if one does not exist.
func (s *state) pause(p *pause) error {
	of := p.Refs
	if len(of) == 0 {
		for _, r := range s.Resources.All() {
			of = append(of, refOf(&r))
		}
	}
	for _, name := range of {
		if !s.Resources.Has(name.key()) {
			return errResourceNotFound(name)
		}
	}
	for _, name := range of {
		r := s.Resources.At(name.key())
		p.apply(&r)
		s.setResource(r)
	}
	s.ResourcesIndex = s.Index
	return nil
}
