package wire

import "github.com/gesta-db/gesta/api/handling"

// TransactRequest is a gesta.v1.TransactRequest. A gesta.v1.TransactionCommand is an ExecuteRequest without ID,
// ReturnState and AsJSON.
type TransactRequest struct {
	ID       string
	Commands []ExecuteRequest
	AsJSON   bool
}

// Append appends the encoded request to dst.
func (r *TransactRequest) Append(dst []byte) []byte {
	c := Write(dst)
	r.fields(&c)
	return c.Bytes()
}

// Read decodes a request.
func (r *TransactRequest) Read(b []byte, o Options) error {
	c := Read(b, o)
	r.fields(&c)
	return c.Err()
}

func (r *TransactRequest) fields(c *Codec) {
	for c.Fields("request") {
		c.Text(1, &r.ID)
		for i := 0; c.Open(2, i < len(r.Commands)); i++ {
			Item(c, &r.Commands, i).fields(c)
			c.Close()
		}
		c.Flag(3, &r.AsJSON)
	}
}

// TransactResponse is a gesta.v1.TransactResponse.
type TransactResponse struct {
	Results  []CommandResult
	Position string
	Repeated bool
}

// CommandResult is a gesta.v1.CommandResult.
type CommandResult struct {
	Reply    *handling.Payload
	Revision uint64
	Events   int
}

// Append appends the encoded response to dst.
func (r *TransactResponse) Append(dst []byte) []byte {
	c := Write(dst)
	r.fields(&c)
	return c.Bytes()
}

// Read decodes a response, which shares no memory with b afterwards.
func (r *TransactResponse) Read(b []byte) error {
	c := Read(b, Options{})
	r.fields(&c)
	return c.Err()
}

func (r *TransactResponse) fields(c *Codec) {
	for c.Fields("response") {
		for i := 0; c.Open(1, i < len(r.Results)); i++ {
			Item(c, &r.Results, i).Fields(c)
			c.Close()
		}
		c.Text(2, &r.Position)
		c.Flag(3, &r.Repeated)
	}
}

// Fields encodes or decodes the message.
func (r *CommandResult) Fields(c *Codec) {
	for c.Fields("result") {
		if c.Open(1, r.Reply != nil) {
			Payload(c, Made(c, &r.Reply))
			c.Close()
		}
		Number(c, 2, &r.Revision)
		Number(c, 3, &r.Events)
	}
}
