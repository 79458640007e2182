package wire

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
)

// A gesta.v1.AppendRequest is written incrementally, because each caller has its own representation of events. For each
// stream, call BeginStream, write the events and call Close; then call EndAppend. Only the server's package event
// decodes the request, validating each field as it goes.

// Expectation is a gesta.v1.Expectation. It expects Revision if Exact is set, and State otherwise.
type Expectation struct {
	Exact    bool
	Revision uint64
	State    gestav1.StreamState
}

// BeginStream starts the append to one stream, whose size is about size bytes. Close ends it.
func (c *Codec) BeginStream(topic, key string, e Expectation, size int) {
	c.OpenAbout(1, size)
	c.Text(1, &topic)
	c.Text(2, &key)
	c.Expect(e)
}

// Expect writes the stream's expectation.
func (c *Codec) Expect(e Expectation) {
	if c.Open(3, e.Exact || e.State != gestav1.StreamState_STREAM_STATE_UNSPECIFIED) {
		if Optional(c, 1, &e.Revision, &e.Exact); !e.Exact {
			Number(c, 2, &e.State)
		}
		c.Close()
	}
}

// BeginAt writes the revision at which the append starts a new stream. It writes nothing for 0.
func (c *Codec) BeginAt(revision uint64) { Number(c, 5, &revision) }

// CarriedState writes a snapshot that accompanies the events.
func (c *Codec) CarriedState(s *handling.State) {
	var revision uint64 // implied by the state's index
	c.OpenAbout(6, len(s.Data))
	State(c, s, &revision)
	c.Close()
}

// Event writes an event of about size bytes, which encode appends.
func (c *Codec) Event(size int, encode func(dst []byte) []byte) { c.Encoded(4, size, encode) }

// Guard writes a precondition on a stream that the request does not append to.
func (c *Codec) Guard(topic, key string, e Expectation) {
	c.Open(5, true)
	c.Text(1, &topic)
	c.Text(2, &key)
	c.Expect(e)
	c.Close()
}

// QueryItem is a gesta.v1.QueryItem.
type QueryItem struct{ Types, Tags []string }

// Condition writes a gesta.v1.AppendCondition. after and checkedTo are position tokens, and may be empty.
func (c *Codec) Condition(topic string, query []QueryItem, after, checkedTo string) {
	c.Open(6, true)
	c.Text(1, &topic)
	c.Open(2, true)
	for i := range query {
		c.Open(1, true)
		c.values(1, query[i].Types)
		c.values(2, query[i].Tags)
		c.Close()
	}
	c.Close()
	c.Text(3, &after)
	c.Text(4, &checkedTo)
	c.Close()
}

// values writes a repeated string field. It includes empty strings, so that the server rejects them.
func (c *Codec) values(number uint32, values []string) {
	for _, v := range values {
		c.Open(number, true)
		c.b = append(c.b, v...)
		c.Close()
	}
}

// EndAppend writes the fields that apply to the whole request.
func (c *Codec) EndAppend(commandID string, noCreate, newLife bool) {
	c.Text(2, &commandID)
	c.Flag(3, &noCreate)
	c.Flag(4, &newLife)
}
