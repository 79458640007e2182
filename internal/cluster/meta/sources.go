package meta

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// putSource creates the topics that a source writes to, and returns the source's shard. That is the shard of its
// topics, because its checkpoint is committed with its events. It returns 0 if the source may write to several shards.
func (s *state) putSource(d *resource.Item, shard uint32, a *resource.ChangeSet) (uint32, error) {
	if d.Kind != resource.KindSource {
		return 0, nil
	}
	for _, name := range d.Topics {
		t, exists := s.Topics.Get(name)
		switch {
		case !exists:
		case t.Kafka != "":
			return 0, errs.New(errs.Conflict, "topic %s is Kafka-backed, so source %s cannot write to it; use another topic", name, d.Name).With("topic", name)
		case t.Reserved:
			return 0, errs.New(errs.Conflict, "topic %s accepts events only from its entity handler; point source %s at another topic", name, d.Name).With("topic", name)
		case d.SingleShard && (len(t.shards()) > 1 || shard != 0 && t.shards()[0] != shard):
			return 0, errWrongShard(d.Name, &t, shard)
		case d.SingleShard:
			shard = t.shards()[0]
		}
	}
	var at *Layout
	if d.SingleShard {
		if shard == 0 {
			shard = firstShard
		}
		if shard != firstShard { // The first shard always exists, even before the leader has recorded it.
			at = &Layout{Shards: []uint32{shard}}
		}
	}
	for _, name := range d.Topics {
		if err := s.addTopic(&Topic{Name: name, Created: a.Time, Shard: firstShard}, at, a.MaxTopics); err != nil {
			return 0, err
		}
	}
	return shard, nil
}

// checkSourceCycles rejects sources that would eventually read their own output.
func (s *state) checkSourceCycles(a *resource.ChangeSet) error {
	if !slices.ContainsFunc(a.Items, func(d resource.Item) bool { return d.Kind == resource.KindSource }) {
		return nil
	}
	var all resource.CycleDetector
	for _, r := range s.resourcesOf(resource.KindSource) {
		if body, err := r.Source(); err == nil { // an undecodable source does not run
			all.Add(r.Name, body)
		}
	}
	for i := range a.Items {
		if d := &a.Items[i]; d.Kind == resource.KindSource {
			if err := all.Check(d.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// errWrongShard returns the error for a source whose topic is not on the source's one shard. shard is 0 if that is not
// chosen yet.
func errWrongShard(source string, t *Topic, shard uint32) error {
	detail := ", but a source writes to a single shard"
	if shard != 0 {
		detail = ", but the source writes to shard " + joinNumbers([]uint32{shard})
	}
	remedy := "make the source write to a new topic, and derive " + t.Name + " from the new one (see docs/guides/derived-topics.md)"
	if !t.Used { // its layout may be intended
		remedy = t.layoutRemedy("") + ", or " + remedy
	}
	return errs.New(errs.Conflict, "source %s cannot write to topic %s: the topic is on shard %s%s; %s", source, t.Name, joinNumbers(t.shards()), detail, remedy).
		With("topic", t.Name).With("field", "topic")
}

// writerOf returns the name of a source that writes to a topic, or "" if there is none. It does not cover the tables
// that a pattern selects; see source.Sources.CheckTopicDeletion.
func (s *state) writerOf(topic string) string {
	return s.findSource(func(body *resource.Source) bool { return slices.Contains(body.Topics(), topic) })
}

// findSource returns the name of the first source that meets a condition, or "" if there is none.
func (s *state) findSource(matches func(*resource.Source) bool) string {
	for _, r := range s.resourcesOf(resource.KindSource) {
		if body, err := r.Source(); err == nil && matches(body) {
			return r.Name
		}
	}
	return ""
}
