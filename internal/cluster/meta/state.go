package meta

import (
	"encoding/json"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/resource"
)

// Topic is the metadata of a topic.
type Topic struct {
	Name    string    `json:"name"`
	Created time.Time `json:"created"`
	// Shard is the topic's shard, or its first shard if it has several.
	Shard uint32 `json:"shard"`
	// Partitions lists the topic's shards in partition order, if it has several. They never change.
	Partitions []uint32 `json:"partitions,omitzero"`
	// Used is set just before the first event is written. From then on the topic may have events, and DeleteTopic
	// rejects it.
	Used bool `json:"used,omitzero"`
	// Reserved is set if only the topic's entity handler may append.
	Reserved bool `json:"reserved,omitzero"`
	// Audit is set if the topic is or has been the audit log.
	Audit bool `json:"audit,omitempty"`
	// Kafka is the Kafka topic that backs this topic, or empty if there is none.
	Kafka string `json:"kafka,omitzero"`
}

// Cursor is a named position at which a reader can resume.
type Cursor struct {
	Name     string    `json:"name"`
	Position string    `json:"position"`
	Updated  time.Time `json:"updated"`
	// Owner identifies the subject that created the cursor, and is empty if there was none. Releases without owners
	// ignore it, so it must never affect whether a command is accepted. It has at most 96 bytes, none of which JSON
	// escapes, and therefore fits in itemOverhead.
	Owner string `json:"owner,omitempty"`
}

// setCursor is the command that moves a cursor. Expect, if not nil, is the required current position; empty means that
// the cursor must not exist.
type setCursor struct {
	Cursor
	Expect *string `json:"expect,omitempty"`
}

// command is one change of the state, stored as an entry in the meta log. Exactly one operation is set.
type command struct {
	CreateTopic *Topic  `json:"create_topic,omitempty"`
	Layout      *Layout `json:"layout,omitempty"` // for CreateTopic; if nil, use the topic's Shard
	DeleteTopic *string `json:"delete_topic,omitempty"`
	// Recreate lets CreateTopic recreate a topic that was deleted with its events.
	Recreate   bool          `json:"again,omitempty"`
	DropTopic  *string       `json:"drop_topic,omitempty"`
	CloseTopic *topicOnShard `json:"close_topic,omitempty"`
	UseTopics  []string      `json:"use_topics,omitempty"`
	// Limit is the proposer's configured maximum number of topics or shards. It is part of the command so that every
	// replica decides alike.
	Limit        int        `json:"limit,omitempty"`
	SetCursor    *setCursor `json:"set_cursor,omitempty"`
	DeleteCursor *string    `json:"delete_cursor,omitempty"`
	PutMember    *Member    `json:"put_member,omitempty"`
	RemoveMember *removal   `json:"remove_member,omitempty"`
	Drain        *drain     `json:"drain,omitempty"`
	PutShard     *Shard     `json:"put_shard,omitempty"`
	// ReplicateShard is like PutShard, but also changes the replication factor.
	ReplicateShard *Shard `json:"replicate_shard,omitempty"`
	// PrevReplicas is the replica set on which a PutShard or ReplicateShard was based.
	PrevReplicas      []uint64      `json:"was,omitempty"`
	Rescue            *rescue       `json:"rescue,omitempty"`
	Expect            *ExpectedNode `json:"expect,omitempty"`
	RaiseFeatureLevel *uint32       `json:"raise,omitempty"`
	EnableCompression bool          `json:"enable_compression,omitempty"`

	ApplyResources *resource.ChangeSet `json:"declare,omitempty"`
	DeleteResource *resourceDeletion   `json:"withdraw,omitempty"`
	Pause          *pause              `json:"pause,omitempty"`
	Access         *authz.Change       `json:"access,omitempty"`
	Timers         *timersChange       `json:"timers,omitempty"`

	ViewUse           []resource.ViewUseChange `json:"view_use,omitempty"`
	ConstraintOutcome *constraintOutcome       `json:"constraint_outcome,omitempty"`
}

// state is the result of applying all commands. It is immutable: apply returns a new one, so readers need no lock.
// The collections that can be large are ordered.Maps, so the cost of a command does not grow with their size.
type state struct {
	Index   uint64              `json:"index"`
	Topics  ordered.Map[Topic]  `json:"topics"`
	Cursors ordered.Map[Cursor] `json:"cursors,omitzero"`
	Members map[string]Member   `json:"members,omitempty"` // by node name
	// Expected holds the nodes that were added but have not joined, by name.
	Expected map[string]ExpectedNode `json:"expected,omitempty"`
	Removed  map[uint64]string       `json:"gone,omitempty"` // node names of removed replicas
	Shards   map[uint32]Shard        `json:"shards,omitempty"`
	Feature  uint32                  `json:"feature,omitempty"`
	// Compression is set before the first segment is packed.
	Compression bool `json:"compression,omitempty"`

	// Resources holds the applied resources by ref.key. ResourceVersion is the resource version, and ResourcesIndex is
	// the entry that last changed or paused a resource.
	Resources       ordered.Map[resource.Resource] `json:"resources,omitzero"`
	ResourceVersion uint64                         `json:"change,omitempty"`
	ResourcesIndex  uint64                         `json:"touched,omitempty"`
	// Dropped holds the topics that were deleted with their events, and the shards that have not removed those yet.
	Dropped ordered.Map[[]uint32] `json:"dropped,omitzero"`
	// ViewedTopics holds the topics that have ever had a view. A node that is down may still have its rows.
	ViewedTopics ordered.Set `json:"viewed,omitzero"`
	// TopicsIndex is the entry that last created or deleted a topic.
	TopicsIndex uint64 `json:"placed,omitempty"`
	// Access is the access-control state, other than the rules, which are resources.
	Access authz.State `json:"access,omitzero"`
	// Timers controls the timer workers.
	Timers Timers `json:"timers,omitzero"`

	summary summary
}

// newState returns the state of an empty log.
func newState() *state { return &state{} }

// apply applies one command. The result must depend only on the state and the command, so that all replicas agree. A
// rejected command changes nothing, and rejection reports the reason to its proposer.
func (s *state) apply(index uint64, payload []byte) (next *state, rejection, err error) {
	var c command
	if err := json.Unmarshal(payload, &c); err != nil {
		return nil, nil, errs.New(errs.Corrupt, "cannot decode meta entry %d: %w", index, err)
	}
	copied := *s
	next = &copied
	next.Index = index
	switch {
	case c.CreateTopic != nil:
		rejection = next.createTopic(c.CreateTopic, c.Layout, c.Limit, c.Recreate)
	case c.DropTopic != nil:
		rejection = next.dropTopic(*c.DropTopic)
	case c.CloseTopic != nil:
		next.closeTopic(c.CloseTopic)
	case c.DeleteTopic != nil:
		rejection = next.deleteTopic(*c.DeleteTopic)
	case c.UseTopics != nil:
		rejection = next.useTopics(c.UseTopics)
	case c.SetCursor != nil:
		if rejection = next.setCursor(c.SetCursor); rejection != nil {
			next.Cursors = s.Cursors
		}
	case c.DeleteCursor != nil:
		if !s.Cursors.Has(*c.DeleteCursor) {
			rejection = errs.New(errs.NotFound, "cursor %s not found", *c.DeleteCursor).With("cursor", *c.DeleteCursor)
		}
		next.Cursors.Delete(*c.DeleteCursor)
	case c.PutMember != nil:
		rejection = next.putMember(c.PutMember)
	case c.RemoveMember != nil:
		rejection = next.removeMember(c.RemoveMember)
	case c.Drain != nil:
		rejection = next.drainMember(c.Drain)
	case c.PutShard != nil:
		rejection = next.putShard(c.PutShard, c.Limit, c.PrevReplicas)
	case c.ReplicateShard != nil:
		rejection = next.replicateShard(c.ReplicateShard, c.PrevReplicas)
	case c.Rescue != nil:
		rejection = next.rescueShard(c.Rescue)
	case c.Expect != nil:
		rejection = next.addExpectedNode(c.Expect)
	case c.RaiseFeatureLevel != nil:
		rejection = next.raiseFeatureLevel(*c.RaiseFeatureLevel)
	case c.EnableCompression:
		next.Compression = true
	case c.ApplyResources != nil:
		_, rejection = next.applyResources(c.ApplyResources)
	case c.DeleteResource != nil:
		rejection = next.deleteResource(c.DeleteResource)
	case c.Pause != nil:
		rejection = next.pause(c.Pause)
	case c.Access != nil:
		rejection = next.changeAccess(c.Access)
	case c.ViewUse != nil:
		rejection = next.changeViewUse(c.ViewUse)
	case c.ConstraintOutcome != nil:
		rejection = next.applyConstraintOutcome(c.ConstraintOutcome)
	case c.Timers != nil:
		next.Timers.change(c.Timers)
	default:
		return nil, nil, errs.New(errs.Unsupported, "meta log entry %d has an unknown type; upgrade this node", index)
	}
	return next, rejection, nil
}

// createTopic creates a topic unless it exists, provided that the state stays within its size limit.
func (s *state) createTopic(t *Topic, l *Layout, limit int, again bool) error {
	if s.Dropped.Has(t.Name) && !again {
		return errs.New(errs.NotFound, "topic %s was deleted with its events and is not recreated automatically; create it with gesta topics create %[1]s", t.Name).With("topic", t.Name)
	}
	next := *s
	if err := next.addTopic(t, l, limit); err != nil {
		return err
	}
	if err := next.checkSize(); err != nil {
		return err
	}
	*s = next
	return nil
}

// addTopic is like createTopic, but the caller checks the size limit after adding all topics.
func (s *state) addTopic(t *Topic, l *Layout, limit int) error {
	if s.Topics.Has(t.Name) {
		return nil
	}
	if err := s.reclaimName(t.Name); err != nil {
		return err
	}
	if limit > 0 && s.Topics.Len() >= limit {
		return errs.New(errs.TooLarge, "cluster has reached the limit of %d topics; delete empty topics, or use one topic with many keys instead of many topics", s.Topics.Len()).With("limit", "topics")
	}
	laid := *t
	if l != nil {
		if err := s.assignShards(&laid, l); err != nil {
			return err
		}
	}
	s.TopicsIndex = s.Index
	s.Topics.Set(t.Name, laid)
	return nil
}

// useTopics marks topics before their first event is written. Either the mark comes first and the topic stays, or the
// deletion comes first and the event is not written.
func (s *state) useTopics(names []string) error {
	for _, name := range names {
		if !s.Topics.Has(name) {
			return errs.New(errs.Unavailable, "topic %s was deleted concurrently; nothing was written, retry to recreate it", name).With("topic", name)
		}
	}
	for _, name := range names {
		t := s.Topics.At(name)
		t.Used = true
		s.Topics.Set(name, t)
	}
	return nil
}

// deleteTopic deletes a topic that has never been used, together with its resource.
func (s *state) deleteTopic(name string) error {
	if err := s.checkNotAuditLog(name); err != nil {
		return err
	}
	if s.Topics.At(name).Used {
		return errs.New(errs.Conflict, "topic %s has events or an append in flight; this operation deletes only empty topics", name).With("topic", name)
	}
	if source := s.writerOf(name); source != "" {
		return errs.New(errs.Conflict, "source %s writes to topic %s; delete the source first (gesta delete source %[1]s)", source, name).
			With("topic", name)
	}
	return s.removeTopic(name)
}

// removeTopic removes a topic, with its resource and its recorded types if it has them.
func (s *state) removeTopic(name string) error {
	s.Topics.Delete(name)
	s.TopicsIndex = s.Index
	types := ref{resource.KindTypes, name}
	if r := (ref{resource.KindTopic, name}); s.Resources.Has(r.key()) {
		s.removeConstraints(name)
		s.Resources.Delete(types.key())
		return s.deleteResource(&resourceDeletion{Ref: r})
	}
	if s.Resources.Has(types.key()) {
		return s.deleteResource(&resourceDeletion{Ref: types})
	}
	return nil
}

// maxCursors limits the named cursors, all of which are held in memory and in every snapshot.
const maxCursors = 10_000

// setCursor creates or moves a cursor. After an error, the caller must restore s.Cursors.
func (s *state) setCursor(c *setCursor) error {
	was, ok := s.Cursors.Get(c.Name)
	if c.Expect != nil && was.Position != *c.Expect {
		return errs.New(errs.Conflict, "cursor %s is at %q, expected %q: another reader moved it; reload it and retry", c.Name, was.Position, *c.Expect).
			With("cursor", c.Name).With("actual_position", was.Position)
	}
	if !ok && s.Cursors.Len() >= maxCursors {
		return errs.New(errs.TooLarge, "cluster has reached the fixed limit of %d cursors; delete unused cursors", maxCursors).With("limit", "cursors")
	}
	if ok {
		c.Owner = was.Owner
	}
	s.Cursors.Set(c.Name, c.Cursor)
	if len(c.Position) <= len(was.Position) {
		return nil
	}
	return s.checkSize()
}

// page returns, in key order, the values whose keys have the prefix and sort after the given key.
func page[T any](m ordered.Map[T], prefix, after string, limit int) (found []T, more bool) {
	for name, item := range m.Range(prefix, after) {
		if name == after {
			continue
		}
		if len(found) == limit {
			return found, true
		}
		found = append(found, item)
	}
	return found, false
}
