package wire

import "github.com/gesta-db/gesta/api/handling"

// Payload encodes or decodes a gesta.v1.Payload.
func Payload(c *Codec, p *handling.Payload) {
	for c.Fields("payload") {
		c.Name(1, &p.ContentType)
		c.Name(2, &p.Type)
		c.Data(3, &p.Data)
	}
}

// State encodes or decodes a gesta.v1.EntityState, which is a state and its revision.
func State(c *Codec, s *handling.State, revision *uint64) {
	for c.Fields("state") {
		c.Text(1, &s.Type)
		Number(c, 2, &s.Version)
		c.Name(3, &s.ContentType)
		c.Data(4, &s.Data)
		Number(c, 5, revision)
	}
}

// ExecuteRequest is a gesta.v1.ExecuteRequest.
type ExecuteRequest struct {
	Kind, Key, Command string
	Payload            handling.Payload
	ID                 string
	// Expected is the revision that the entity must have, if Expects is set.
	Expected            uint64
	Expects             bool
	ReturnState, AsJSON bool
	Metadata            []handling.Pair
	// Strict forbids a build of the handler that would drop a field of the payload.
	Strict bool
	// StateVersion, if not nil, prefers a build of the handler that writes this state version.
	StateVersion *uint32
}

// Append appends the encoded request to dst.
func (r *ExecuteRequest) Append(dst []byte) []byte {
	c := Write(dst)
	r.fields(&c)
	return c.Bytes()
}

// Read decodes a request.
func (r *ExecuteRequest) Read(b []byte, o Options) error {
	c := Read(b, o)
	r.fields(&c)
	return c.Err()
}

func (r *ExecuteRequest) fields(c *Codec) {
	for c.Fields("request") {
		c.Name(1, &r.Kind)
		c.Text(2, &r.Key)
		c.Name(3, &r.Command)
		if c.Open(4, r.Payload.ContentType != "" || r.Payload.Type != "" || len(r.Payload.Data) > 0) {
			Payload(c, &r.Payload)
			c.Close()
		}
		c.Text(5, &r.ID)
		Optional(c, 6, &r.Expected, &r.Expects)
		c.Flag(7, &r.ReturnState)
		c.Pairs(8, &r.Metadata)
		c.Flag(9, &r.AsJSON)
		c.Flag(10, &r.Strict)
		c.optionalUint32(11, &r.StateVersion)
	}
}

// ExecuteResponse is a gesta.v1.ExecuteResponse.
type ExecuteResponse struct {
	Reply    *handling.Payload
	Revision uint64
	Place
	State *handling.State
	// StateRevision is the revision of State.
	StateRevision uint64
	Repeated      bool
	Events        int
	// Overtaken is true if another producer wrote to the stream concurrently.
	Overtaken bool
}

// Append appends the encoded response to dst.
func (r *ExecuteResponse) Append(dst []byte) []byte {
	c := Write(dst)
	r.fields(&c)
	return c.Bytes()
}

// Read decodes a response.
func (r *ExecuteResponse) Read(b []byte) error {
	c := Read(b, Options{})
	r.fields(&c)
	return c.Err()
}

func (r *ExecuteResponse) fields(c *Codec) {
	for c.Fields("response") {
		if c.Open(1, r.Reply != nil) {
			Payload(c, Made(c, &r.Reply))
			c.Close()
		}
		Number(c, 2, &r.Revision)
		if c.Reading() || r.At.Shard != 0 {
			r.Place.field(c, 3)
		}
		if c.Open(4, r.State != nil) {
			State(c, Made(c, &r.State), &r.StateRevision)
			c.Close()
		}
		c.Flag(5, &r.Repeated)
		Number(c, 6, &r.Events)
		c.Flag(7, &r.Overtaken)
	}
}
