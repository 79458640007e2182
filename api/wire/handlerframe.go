package wire

import (
	"errors"

	"github.com/gesta-db/gesta/api/handling"
)

// HandlerFrame is a gesta.v1.HandlerFrame. Concatenated encodings form one merged frame.
type HandlerFrame struct {
	Hello   []byte // an encoded gesta.v1.Hello; points into the input
	Results []*handling.Result
	Credit  uint64
	// Drain and Goodbye hold the reasons of those messages, or nil if they are absent.
	Drain, Goodbye *string
	// Ticket is that of an invitation, or nil. It points into the input.
	Ticket []byte
}

// Limits on a handler's frame, and their errors.
const (
	maxResults   = 65_536 // each takes more memory than its encoding
	errResults   = TooMany("a frame has at most 65536 results; send several frames")
	errDecisions = TooMany("a result has at most 65536 decisions")
	errStates    = TooMany("a decision has at most 65536 states")
)

// ErrOutcomes is returned for a decision with more than one outcome.
var ErrOutcomes = errors.New("a decision has more than one outcome")

// Append appends the encoded frame to dst.
func (f *HandlerFrame) Append(dst []byte) []byte {
	c := Write(dst)
	f.fields(&c)
	return c.Bytes()
}

// Read decodes b and merges it into the frame.
func (f *HandlerFrame) Read(b []byte, o Options) error {
	c := Read(b, o)
	f.fields(&c)
	return c.Err()
}

// AppendResult appends a result to the encoded frame in dst, which may be empty.
func AppendResult(dst []byte, r *handling.Result) []byte {
	c := Write(dst)
	c.Open(2, true)
	result(&c, r)
	c.Close()
	return c.Bytes()
}

func (f *HandlerFrame) fields(c *Codec) {
	for c.Fields("frame") {
		c.Part(1, &f.Hello)
		for i := 0; c.Open(2, i < len(f.Results)); i++ {
			if c.Reading() {
				if f.Results = append(f.Results, newResult()); len(f.Results) > maxResults {
					c.Fail(errResults)
				}
				i = len(f.Results) - 1
			}
			result(c, f.Results[i])
			c.Close()
		}
		Number(c, 3, &f.Credit)
		reason(c, 4, &f.Drain)
		reason(c, 5, &f.Goodbye)
		c.Part(6, &f.Ticket)
	}
}

// newResult returns a Result with space for one decision with one event, the common case, in a single allocation.
func newResult() *handling.Result {
	r := &struct {
		handling.Result
		decision [1]handling.Decision
		event    [1][]byte
	}{}
	r.decision[0].Events = r.event[:0]
	r.Decisions = r.decision[:0]
	return &r.Result
}

// reason encodes or decodes an optional message with a single string field.
func reason(c *Codec, number uint32, text **string) {
	if c.Open(number, *text != nil) {
		message(c, Made(c, text))
		c.Close()
	}
}

// message encodes or decodes the only field of gesta.v1.Failure, Drain and Goodbye.
func message(c *Codec, text *string) {
	for c.Fields("message") {
		c.Text(1, text)
	}
}

func result(c *Codec, r *handling.Result) {
	for c.Fields("result") {
		Number(c, 1, &r.TaskID)
		for i := 0; c.Open(2, i < len(r.Decisions)); i++ {
			if decision(c, Item(c, &r.Decisions, i)); c.Reading() && len(r.Decisions) > maxResults {
				c.Fail(errDecisions)
			}
			c.Close()
		}
		c.Flag(3, &r.Kept)
		Number(c, 4, &r.Revision)
		if c.Open(5, r.State != nil) {
			State(c, Made(c, &r.State), &r.StateRevision)
			c.Close()
		}
		c.Flag(6, &r.Missing)
		if c.Open(7, r.Failed) {
			r.Failed = true
			message(c, &r.Failure)
			c.Close()
		}
	}
}

// decision encodes or decodes a Decision. The field numbers of its outcomes equal the Verdict values.
func decision(c *Codec, d *handling.Decision) {
	for c.Fields("decision") {
		for v := handling.Accepted; v <= handling.Failed; v++ {
			if c.Open(uint32(v), d.Verdict == v) {
				if c.Reading() && d.Verdict != 0 {
					c.Fail(ErrOutcomes)
				}
				d.Verdict = v
				outcome(c, d)
				c.Close()
			}
		}
	}
}

func outcome(c *Codec, d *handling.Decision) {
	switch d.Verdict {
	case handling.Accepted:
		acceptance(c, d)
	case handling.Rejected:
		for c.Fields("rejection") {
			c.Text(1, &d.Code)
			c.Text(2, &d.Message)
			c.Map(3, &d.Details)
		}
	case handling.Later:
		for c.Fields("retry") {
			c.Duration(1, &d.After)
			c.Text(2, &d.Message)
		}
	case handling.Failed:
		message(c, &d.Message)
	}
}

func acceptance(c *Codec, d *handling.Decision) {
	for c.Fields("acceptance") {
		c.List(1, &d.Events)
		if c.Open(2, d.Reply != nil) {
			Payload(c, Made(c, &d.Reply))
			c.Close()
		}
		if c.Open(3, d.State != nil) {
			State(c, Made(c, &d.State), &d.StateRevision)
			c.Close()
		}
		c.Flag(4, &d.Delete)
		for i := 0; c.Open(5, i < len(d.ActionList)); i++ {
			action(c, Item(c, &d.ActionList, i))
			c.Close()
		}
		for i := 0; c.Open(6, i < len(d.EarlierStates)); i++ {
			var revision uint64 // implied by the state's index
			if State(c, Item(c, &d.EarlierStates, i), &revision); c.Reading() && len(d.EarlierStates) > maxResults {
				c.Fail(errStates)
			}
			c.Close()
		}
	}
}

func action(c *Codec, a *handling.Action) {
	for c.Fields("action") {
		c.Text(1, &a.Name)
		if c.Open(2, a.Send != nil) {
			sendCommand(c, Made(c, &a.Send))
			c.Close()
		}
		c.Flag(3, &a.Cancel)
	}
}

func sendCommand(c *Codec, s *handling.SendCommand) {
	at, p := uint64(s.At), &s.Payload
	for c.Fields("send") {
		c.Name(1, &s.Kind)
		c.Text(2, &s.Key)
		c.Name(3, &s.Command)
		if c.Open(4, p.ContentType != "" || p.Type != "" || len(p.Data) > 0) {
			Payload(c, p)
			c.Close()
		}
		if c.Fixed(5, &at) {
			s.At = int64(at)
		}
		c.Map(6, &s.Metadata)
		c.Name(7, &s.OnFailure)
	}
}
