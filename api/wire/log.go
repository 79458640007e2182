package wire

import "github.com/gesta-db/gesta/api/position"

// StreamOutcome locates the committed events of one stream.
type StreamOutcome struct {
	FirstRevision, LastRevision uint64
	FirstOffset, LastOffset     uint64
}

// Written encodes or decodes a gesta.v1.StreamOutcome.
func Written(c *Codec, o *StreamOutcome) {
	for c.Fields("stream outcome") {
		Number(c, 1, &o.FirstRevision)
		Number(c, 2, &o.LastRevision)
		Number(c, 3, &o.FirstOffset)
		Number(c, 4, &o.LastOffset)
	}
}

// AppendResponse is a gesta.v1.AppendResponse.
type AppendResponse struct {
	Streams []StreamOutcome
	Place
	Repeated bool
	Created  []string
	// Overtaken is true if the events were written although the expectation no longer held.
	Overtaken bool
}

// Place is a position field. Encoding writes the token for At and Others, and decoding sets Token.
type Place struct {
	At     position.Position
	Others position.List
	Token  string
}

func (p *Place) field(c *Codec, number uint32) {
	if c.Reading() {
		c.Text(number, &p.Token)
		return
	}
	c.Open(number, true)
	c.b = p.At.AppendAmong(c.b, p.Others)
	c.Close()
}

// Read decodes a response.
func (r *AppendResponse) Read(b []byte) error {
	c := Read(b, Options{})
	r.fields(&c)
	return c.Err()
}

// Append appends the encoded response to dst.
func (r *AppendResponse) Append(dst []byte) []byte {
	c := Write(dst)
	r.fields(&c)
	return c.Bytes()
}

func (r *AppendResponse) fields(c *Codec) {
	for c.Fields("response") {
		for i := 0; c.Open(1, i < len(r.Streams)); i++ {
			Written(c, Item(c, &r.Streams, i))
			c.Close()
		}
		r.Place.field(c, 2)
		c.Flag(3, &r.Repeated)
		c.Texts(4, &r.Created)
		c.Flag(5, &r.Overtaken)
	}
}

// ReadResponse is a gesta.v1.ReadResponse, a frame of events.
type ReadResponse struct {
	Events [][]byte // encoded gesta.v1.RecordedEvent messages
	Place
	Live           bool
	ResolvedOffset uint64
	// Named reports whether the frame names its shard and history.
	Named   bool
	Shard   uint32
	History uint64
	// Unmigrated counts the events whose migration failed, and FirstUnmigrated describes the first of them.
	Unmigrated      uint64
	FirstUnmigrated string
	// Head is the position for an append condition. It is encoded only if HasHead is set. After decoding, its token is
	// empty if the frame has none.
	Head    Place
	HasHead bool
}

// Append appends the encoded frame to dst.
func (r *ReadResponse) Append(dst []byte) []byte {
	c := Write(dst)
	r.fields(&c)
	return c.Bytes()
}

// Read decodes a frame, reusing r.Events. The events and strings point into b.
func (r *ReadResponse) Read(b []byte) error {
	*r = ReadResponse{Events: r.Events[:0]}
	c := Read(b, Options{Share: true})
	r.fields(&c)
	return c.Err()
}

func (r *ReadResponse) fields(c *Codec) {
	for c.Fields("frame") {
		c.List(1, &r.Events)
		r.Place.field(c, 2)
		c.Flag(3, &r.Live)
		Number(c, 4, &r.ResolvedOffset)
		if r.Named || c.Reading() {
			Number(c, 5, &r.Shard)
			r.Named = c.Fixed(6, &r.History) || r.Named
		}
		Number(c, 7, &r.Unmigrated)
		c.Text(8, &r.FirstUnmigrated)
		if r.HasHead || c.Reading() {
			r.Head.field(c, 9)
		}
	}
}
