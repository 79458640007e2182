package source

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// definitionCache holds the decoded heads of definition streams, by stream key. A source's feed reopens whenever a
// table is created or dropped, and must not read the definitions of all former tables again each time.
type definitionCache struct {
	mu    longlock.Mutex
	heads map[string]cachedDefinition
}

type cachedDefinition struct {
	offset uint64
	table  *tabledef.Table
}

// get is like loadDefinition, but reads the log only if the stream has changed.
func (c *definitionCache) get(ctx context.Context, log streamReader, head event.StreamHead) (*tabledef.Table, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached, ok := c.heads[string(head.Key)]; ok && cached.offset == head.Offset {
		return cached.table, nil
	}
	t, err := loadDefinition(ctx, log, head)
	if err != nil {
		return nil, err
	}
	if c.heads == nil {
		c.heads = map[string]cachedDefinition{}
	}
	c.heads[string(head.Key)] = cachedDefinition{head.Offset, t}
	return t, nil
}

// load returns the latest definition of each table in the topics that match a source's topic name. If a
// topic has been deleted, its definitions get an empty Source, so that the source writes them again and recreates it.
func (c *definitionCache) load(ctx context.Context, log streamReader, s *resource.Source, topics Topics) ([]*tabledef.Table, error) {
	topic := []byte(event.Tables)
	prefix, _, hasPlaceholder := strings.Cut(s.Topic, "{")
	if !hasPlaceholder {
		prefix += "/"
	}
	// Head serves as a read barrier, so that all acknowledged writes are visible.
	if _, _, err := log.Head(ctx, topic, nil); err != nil {
		return nil, err
	}
	var all []*tabledef.Table
	err := forEachTablesStream(log, prefix, func(head event.StreamHead) error {
		if strings.HasPrefix(string(head.Key), coverage.KeyPrefix) {
			return nil
		}
		t, err := c.get(ctx, log, head)
		if err != nil {
			return fmt.Errorf("cannot read the table definition %q: %w", head.Key, err)
		}
		if t == nil {
			return nil
		}
		if len(topics.Shards(t.Topic)) == 0 {
			orphan := *t
			orphan.Source, t = "", &orphan
		}
		all = append(all, t)
		return nil
	})
	return all, err
}

// forEachTablesStream calls visit for the streams of event.Tables whose keys have a prefix, until it fails.
func forEachTablesStream(log streamReader, prefix string, visit func(event.StreamHead) error) error {
	for after := []byte(nil); ; {
		heads, more, err := log.Streams([]byte(event.Tables), []byte(prefix), after, after != nil, listPageSize)
		if err != nil {
			return err
		}
		for _, head := range heads {
			if err := visit(head); err != nil {
				return err
			}
		}
		if !more || len(heads) == 0 {
			return nil
		}
		after = heads[len(heads)-1].Key
	}
}

// LoadDefinitions implements Environment.Definitions for a connector that has no worker. log is the source's shard,
// which this node need not lead.
func LoadDefinitions(ctx context.Context, log streamReader, s *resource.Source, topics Topics) ([]*tabledef.Table, error) {
	return new(definitionCache).load(ctx, log, s, topics)
}

// loadDefinition returns the definition at the head of a stream, or nil if the log no longer has it.
func loadDefinition(ctx context.Context, log StreamLoader, head event.StreamHead) (*tabledef.Table, error) {
	data, err := loadNewest(ctx, log, head)
	if data == nil {
		return nil, err
	}
	t := &tabledef.Table{}
	return t, json.Unmarshal(data, t)
}

// loadNewest returns the data at the head of a stream of event.Tables, or nil if the log no longer has it.
func loadNewest(ctx context.Context, log StreamLoader, head event.StreamHead) ([]byte, error) {
	l, err := log.Load(ctx, event.LoadSpec{Topic: []byte(event.Tables), Key: head.Key, After: head.Revision - 1, MaxRevision: head.Revision, MaxBytes: 1})
	if errs.CodeOf(err) == errs.Trimmed { // an older release does not carry definitions forward
		return nil, nil
	}
	if err != nil || len(l.Events) == 0 {
		return nil, err
	}
	var e eventwire.Recorded
	if err := eventwire.DecodeRecorded(l.Events[len(l.Events)-1], &e); err != nil {
		return nil, err
	}
	return e.Data, nil
}

// addDefinitions appends table definitions to c. Several versions of one table share a stream, in order.
func (b *commitBuilder) addDefinitions(c *event.Commit, tables []*tabledef.Table) error {
	streams := map[string]int{}
	for _, t := range tables {
		data, err := json.Marshal(t)
		if err != nil {
			return err
		}
		key := t.StreamKey()
		e := &event.Event{ID: b.newID(), Source: b.source, Type: tabledef.EventType, ContentType: contentTypeJSON, Data: data}
		if t.Previous != nil {
			previous, err := json.Marshal(t.Previous)
			if err != nil {
				return err
			}
			e.Metadata = map[string]string{tabledef.MetadataPrevious: string(previous)}
		}
		one := event.NewSystem(event.Tables, key, event.Expect{}, e, nil)
		if i, exists := streams[key]; exists {
			c.Streams[i].Events = append(c.Streams[i].Events, one.Streams[0].Events...)
			c.Bytes += one.Bytes
			continue
		}
		streams[key] = len(c.Streams)
		c.With(one)
	}
	return nil
}

// definitionsSize estimates the memory that the definitions use in a commit.
func definitionsSize(tables []*tabledef.Table) (n int) {
	const columnBytes = 256 // including the previous version
	for _, t := range tables {
		n += eventBytes + len(t.Columns)*columnBytes
	}
	return n
}

// definitionsSuffice implements Environment.DefinitionsSuffice. Only mirrors apply definitions to existing rows.
func (m *Sources) definitionsSuffice(topic string) bool {
	for _, kind := range resource.Kinds() {
		if !resource.KindOf(kind).ConsumesEvents {
			continue
		}
		all, _, _ := m.opts.Resources(kind)
		if slices.ContainsFunc(all, func(r resource.Resource) bool { return needsRows(&r, topic) }) {
			return false
		}
	}
	return true
}

// needsRows reports whether a resource other than a mirror may read a topic.
func needsRows(r *resource.Resource, topic string) bool {
	d, err := resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
	if err != nil {
		return true
	}
	s, isSubscription := d.Body.(*resource.Subscription)
	isMirror := isSubscription && s.IsMirror()
	return d.Reads(topic) && !isMirror
}
