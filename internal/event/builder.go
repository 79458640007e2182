package event

import (
	"bytes"
	"hash/maphash"
	"strconv"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/gesta-db/gesta/internal/base/limits"
)

// builder validates and builds one commit, from the wire format or from Go values. Builders are pooled to reuse their
// slices.
type builder struct {
	lim   *limits.Limits
	newID func() string
	// traceparent, if not nil, is added to events that have none.
	traceparent []byte

	commit *Commit
	slab   []byte // backing storage for all of the commit's bytes
	seed   string // prefix of the IDs derived from the command ID
	stream int    // current stream, for field paths in errors; -1 at the request level
	event  int    // current event; -1 at the stream level
	states int    // number of snapshots in the request
	// Scratch slices for the current event.
	metadata []pair
	tags     [][]byte
	seen     dupFinder
}

var builders = sync.Pool{New: func() any { return new(builder) }}

// newBuilder returns a builder from the pool. The caller must release it.
func newBuilder(lim *limits.Limits, newID func() string, traceparent []byte) *builder {
	m := builders.Get().(*builder)
	m.lim, m.newID, m.traceparent = lim, newID, traceparent
	m.stream, m.event = -1, -1
	return m
}

// release returns the builder to the pool. It keeps the scratch slices but no references to the request.
func (m *builder) release() {
	clear(m.metadata[:cap(m.metadata)])
	clear(m.tags[:cap(m.tags)])
	*m = builder{metadata: m.metadata[:0], tags: m.tags[:0], seen: m.seen}
	builders.Put(m)
}

// singleEventCommit lets a commit with one event be made in a single allocation.
type singleEventCommit struct {
	commit  Commit
	streams [1]Append
	events  [1]Prepared
}

// begin checks the numbers of streams and events against the limits and then allocates the commit. The returned list
// has room for the events of all streams.
func (m *builder) begin(streams, events, size int) (list []Prepared, err error) {
	switch {
	case streams == 0:
		return nil, m.reject("streams", invalid("must contain at least one stream"))
	case streams > m.lim.CommitStreams:
		return nil, m.reject("streams", overLimit("commit_streams", streams, m.lim.CommitStreams, "streams"))
	case events > m.lim.CommitEvents:
		return nil, m.reject("events", overLimit("commit_events", events, m.lim.CommitEvents, "events in total"))
	}
	if m.traceparent != nil {
		size += events * traceparentOverhead
	}
	o := new(singleEventCommit)
	m.commit, m.slab = &o.commit, make([]byte, 0, size)
	if o.commit.Streams = o.streams[:]; streams > 1 {
		o.commit.Streams = make([]Append, streams)
	}
	if events > 1 {
		return make([]Prepared, events), nil
	}
	return o.events[:], nil
}

// setStream validates and sets the topic and key of an append.
func (m *builder) setStream(s *Append, topic, key []byte) error {
	if bad := topicProblem(topic, m.lim.TopicBytes); bad != nil {
		return m.reject("topic", bad)
	}
	if bad := textProblem(key, "key_bytes", m.lim.KeyBytes); bad != nil {
		return m.reject("key", bad)
	}
	s.Topic, s.Key = m.copyBytes(topic), m.copyBytes(key)
	return nil
}

// setCommandID validates and sets the commit's command ID.
func (m *builder) setCommandID(id []byte) error {
	if bad := idProblem(id, m.lim); bad != nil {
		return m.reject("command_id", bad)
	}
	m.commit.CommandID = m.copyBytes(id)
	return nil
}

// prepare validates one event and encodes it canonically.
func (m *builder) prepare(p *eventFields, to *Prepared) error {
	if m.traceparent != nil {
		p.trace(m.traceparent)
	}
	m.metadata, m.tags = p.metadata, p.tags
	if len(p.id) == 0 {
		p.id = m.makeID()
	}
	if name, bad := p.check(m.lim, &m.seen); bad != nil {
		return m.reject(name, bad)
	}
	if string(p.typ) == Tombstone {
		if name, bad := m.deletionProblem(p); bad != nil {
			return m.reject(name, bad)
		}
	}
	start := len(m.slab)
	m.slab = p.append(m.slab)
	to.Bytes = m.slab[start:len(m.slab):len(m.slab)]
	to.ID, to.Type = idAndType(to.Bytes, len(p.id), len(p.typ))
	m.commit.Bytes += len(to.Bytes)
	return nil
}

// idAndType returns the ID and type in a canonical event, given their lengths. They are the first two fields and are
// never empty.
func idAndType(b []byte, id, typ int) (idBytes, typeBytes []byte) {
	i := 1 + protowire.SizeVarint(uint64(id))
	t := i + id + 1 + protowire.SizeVarint(uint64(typ))
	return b[i : i+id : i+id], b[t : t+typ : t+typ]
}

// makeID returns an ID for the current event, which has none. It is derived from the command ID if there is one.
func (m *builder) makeID() []byte {
	if len(m.commit.CommandID) == 0 {
		return []byte(m.newID())
	}
	if m.seed == "" {
		m.seed = m.commit.commandSeed()
	}
	return derivedID(m.seed, m.stream, m.event)
}

// endStream assigns the first n events of list to the current stream and returns the rest.
func (m *builder) endStream(list []Prepared, n int) (rest []Prepared, err error) {
	if err := m.checkDeletions(list[:n]); err != nil {
		return nil, err
	}
	m.event = -1
	if n == 0 {
		return nil, m.reject("events", invalid("must contain at least one event"))
	}
	m.commit.Streams[m.stream].Events = list[:n:n]
	return list[n:], nil
}

// checkCommit validates the conditions that concern the commit as a whole.
func (m *builder) checkCommit() error {
	m.stream = -1
	c := m.commit
	if c.Bytes > m.lim.CommitBytes {
		return m.reject("events", overLimit("commit_bytes", c.Bytes, m.lim.CommitBytes, "bytes in total"))
	}
	for i := range c.Streams {
		if err := m.checkIDs(i); err != nil {
			return err
		}
	}
	hash := func(seed maphash.Seed, i int) uint64 {
		return maphash.Bytes(seed, c.Streams[i].Topic) ^ maphash.Bytes(seed, c.Streams[i].Key)*31
	}
	equal := func(i, j int) bool {
		return bytes.Equal(c.Streams[i].Topic, c.Streams[j].Topic) && bytes.Equal(c.Streams[i].Key, c.Streams[j].Key)
	}
	if first, second, found := m.seen.firstDuplicate(len(c.Streams), hash, equal); found {
		m.stream = second
		return m.reject("", invalid("is the same stream as streams[%d]; merge their events", first))
	}
	return m.checkGuards()
}

// checkIDs rejects two events with the same ID and source in the stream with the given index.
func (m *builder) checkIDs(stream int) error {
	events := m.commit.Streams[stream].Events
	if first, second, found := m.seen.duplicateEvents(events); found {
		m.stream, m.event = stream, second
		return m.reject("id", invalid("%.80q duplicates events[%d] of the same stream and source; IDs must be unique",
			events[second].ID, first))
	}
	return nil
}

// copyBytes copies b into the commit's own memory.
func (m *builder) copyBytes(b []byte) []byte {
	start := len(m.slab)
	m.slab = append(m.slab, b...)
	return m.slab[start:len(m.slab):len(m.slab)]
}

// reject returns an error for p that names the full path of the field.
func (m *builder) reject(name string, p *problem) error {
	path := ""
	if m.stream >= 0 {
		path = "streams[" + strconv.Itoa(m.stream) + "]"
	}
	if m.event >= 0 {
		path += ".events[" + strconv.Itoa(m.event) + "]"
	}
	switch {
	case path == "" && name == "":
		path = "request"
	case path == "":
		path = name
	case name != "":
		path += "." + name
	}
	return p.forField(path)
}
