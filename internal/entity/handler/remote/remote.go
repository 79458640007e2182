// Package remote connects handlers in other processes, which dial in and exchange gesta.v1.Runtime frames. It
// translates between encoded frames and the dispatcher's types, and is independent of gRPC.
//
// Frames reach the handler in the dispatcher's order, with many tasks batched in each. A handler that stops reading
// blocks no other, and invalid input can at worst end its own attachment.
package remote

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
)

// Stream carries frames to and from one process.
type Stream interface {
	// Context returns a context that is canceled when the stream ends.
	Context() context.Context
	// Recv returns the next frame, which is valid until free is called. It returns io.EOF at the end.
	Recv() (frame []byte, free func(), err error)
	// NewBuffer returns an empty buffer with capacity for a frame of about n bytes.
	NewBuffer(n int) *[]byte
	// Send sends a frame and takes ownership of its buffer. It may block.
	Send(frame *[]byte) error
	// Draining returns a channel that is closed when the server starts draining.
	Draining() <-chan struct{}
}

// Attach registers a handler. The gateway provides it. ticket is nil for a primary attachment.
type Attach func(
	ctx context.Context, hello *gestav1.Hello, ticket []byte, h entity.Handler,
) (*entity.Attached, *gestav1.Welcome, error)

// frameBytes is the size at which further tasks go into a new frame.
const frameBytes = limits.MiB

// initialFrameCap is the initial capacity of each further frame.
const initialFrameCap = 4 * limits.KiB

// maxBacklogDelay is how long frames are held for a handler that has a backlog. It must expire, because the handler may
// instead be deciding slow tasks concurrently.
const maxBacklogDelay = 5 * time.Millisecond

// process is the entity.Handler for one attached process.
type process struct {
	stream Stream

	mu     sync.Mutex
	frames []entity.Frame // queued for sendLoop
	ended  error          // the error passed to End
	closed bool
	wake   chan struct{}

	// Task IDs increase, so they show how far the handler has read.
	sent     [2]uint64 // the first task of each of the last two batches, oldest first
	answered uint64    // the highest task with a result
}

// Serve attaches the handler that sends its hello on stream, and relays frames in both directions until the stream
// ends. It returns nil if the handler disconnected gracefully.
func Serve(stream Stream, attach Attach) error {
	b, free, err := stream.Recv()
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return err
	}
	hello, ticket, err := readHello(b)
	free()
	if err != nil {
		return err
	}
	p := &process{stream: stream, wake: make(chan struct{}, 1)}
	a, welcome, err := attach(stream.Context(), hello, ticket, p)
	if err != nil {
		return err
	}
	first, err := proto.Marshal(&gestav1.ServerFrame{Welcome: welcome})
	if err == nil {
		err = stream.Send(&first)
	}
	if err != nil {
		a.Detach("failed to send the Welcome message to the handler")
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- p.receiveLoop(a) }()
	if err = p.sendLoop(a, ended); err == nil {
		a.Detach("the handler disconnected gracefully")
	} else {
		a.Lost(err.Error())
	}
	return err
}

// readHello decodes the first frame of a stream, which must contain the handler's Hello message.
func readHello(b []byte) (hello *gestav1.Hello, ticket []byte, err error) {
	f, err := decodeFrame(b)
	if err != nil {
		return nil, nil, err
	}
	if f.Hello == nil {
		return nil, nil, errs.New(errs.Invalid, "the first message on the stream must set hello, which registers the handler").With("field", "hello")
	}
	m := &gestav1.Hello{}
	if err := cost.CheckProto(f.Hello, m.ProtoReflect().Descriptor(), cost.MaxMessage, nil); err != nil {
		return nil, nil, errs.As(err).With("field", "hello")
	}
	if err := proto.Unmarshal(f.Hello, m); err != nil {
		return nil, nil, errMalformedFrame()
	}
	return m, bytes.Clone(f.Ticket), nil
}

// receiveLoop processes the handler's frames. It returns nil when the handler finishes normally.
func (p *process) receiveLoop(a *entity.Attached) error {
	for {
		b, free, err := p.stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		f, err := decodeFrame(b)
		free()
		if err != nil {
			return err
		}
		if f.Hello != nil {
			return errs.New(errs.Invalid, "hello was already sent on this gRPC stream; open a new stream to attach again").With("field", "hello")
		}
		a.Results(f.Results, int(f.Credit))
		p.markAnswered(f.Results)
		if f.Drain != nil {
			a.RequestDrain(*f.Drain)
		}
		if f.Goodbye != nil {
			return nil
		}
	}
}

// markAnswered records the handler's results, and releases the frames that were held for its backlog.
func (p *process) markAnswered(results []*entity.Result) {
	p.mu.Lock()
	for _, r := range results {
		p.answered = max(p.answered, r.TaskID)
	}
	held := len(p.frames) > 0
	p.mu.Unlock()
	if held {
		p.wakeSender()
	}
}

// hasBacklog reports whether frames are queued while the last two batches of tasks have no result. The handler then has
// one batch to decide and one to read, so it is cheaper for it to receive the further tasks together.
func (p *process) hasBacklog() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.frames) > 0 && p.answered < p.sent[0] && !p.closed
}

// Send queues a frame for the handler.
func (p *process) Send(f entity.Frame) {
	p.mu.Lock()
	p.frames = append(p.frames, f)
	p.mu.Unlock()
	p.wakeSender()
}

// End ends the attachment from the server's side.
func (p *process) End(err error) {
	p.mu.Lock()
	p.ended, p.closed = err, true
	p.mu.Unlock()
	p.wakeSender()
}

// wakeSender signals sendLoop that there is work, without blocking.
func (p *process) wakeSender() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// sendLoop sends queued frames until either side ends the attachment.
func (p *process) sendLoop(a *entity.Attached, ended <-chan error) error {
	draining := p.stream.Draining()
	var overdue <-chan time.Time // set while frames are held
	for {
		select {
		case <-p.wake:
			if p.hasBacklog() {
				if overdue == nil {
					overdue = time.After(maxBacklogDelay)
				}
				continue
			}
		case <-overdue:
		case err := <-ended:
			return err
		case <-draining:
			draining = nil // the dispatcher drains handlers once it is idle
		case <-p.stream.Context().Done():
			return context.Cause(p.stream.Context())
		}
		overdue = nil
		if err := p.flush(a); err != nil {
			return err
		}
		if closed, err := p.finished(); closed {
			return err
		}
	}
}

// finished reports whether End has been called and all queued frames have been sent, and returns the error passed to
// End.
func (p *process) finished() (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed && len(p.frames) == 0, p.ended
}

// flush encodes and sends the queued frames, merged or split into messages of about frameBytes. If they include parts
// of a multipart task, it then asks the dispatcher for the next parts.
func (p *process) flush(a *entity.Attached) error {
	p.mu.Lock()
	frames := p.frames
	p.frames = nil
	if id := firstTask(frames); id != 0 {
		p.sent = [2]uint64{p.sent[1], id}
	}
	p.mu.Unlock()
	if len(frames) == 0 {
		return nil
	}
	hasParts := false
	buf := p.stream.NewBuffer(estimateFrameSize(frames))
	write := func(part entity.Frame) {
		out := wire.ServerFrame{Frame: part}
		*buf = out.Append(*buf)
	}
	for i := range frames {
		f := &frames[i]
		write(entity.Frame{Evicts: f.Evicts})
		for j, t := range f.Tasks {
			hasParts = hasParts || t.More
			if len(*buf)+estimateTaskSize(t) > frameBytes && len(*buf) > 0 {
				if err := p.stream.Send(buf); err != nil {
					return err
				}
				buf = p.stream.NewBuffer(initialFrameCap)
			}
			write(entity.Frame{Tasks: f.Tasks[j : j+1]})
		}
		write(entity.Frame{Faults: encodableFaults(f.Faults), Drain: f.Drain, Warnings: f.Warnings, Invitations: f.Invitations})
	}
	if err := p.stream.Send(buf); err != nil {
		return err
	}
	if hasParts {
		a.Sent()
	}
	return nil
}

// firstTask returns the ID of the first task that the handler can answer, or 0 if there is none.
func firstTask(frames []entity.Frame) uint64 {
	for i := range frames {
		for _, t := range frames[i].Tasks {
			if !t.More {
				return t.ID
			}
		}
	}
	return 0
}

// encodableFaults converts the errors of faults, in place, to the type that a ServerFrame can encode.
func encodableFaults(faults []entity.Fault) []entity.Fault {
	for i := range faults {
		e := errs.As(faults[i].Err)
		faults[i].Err = &wire.Fault{Code: string(e.Code), Message: strings.ToValidUTF8(e.Message, "\uFFFD")}
	}
	return faults
}

// estimateFrameSize estimates the size of the first encoded frame, with some slack for evictions and faults.
func estimateFrameSize(frames []entity.Frame) int {
	n := limits.KiB
	for i := range frames {
		for _, t := range frames[i].Tasks {
			if n += estimateTaskSize(t); n >= frameBytes {
				return frameBytes
			}
		}
	}
	return n
}

// estimateTaskSize estimates the encoded size of a task.
func estimateTaskSize(t *entity.Task) int {
	n := 128 + len(t.Key)
	if t.Carried != nil {
		n += len(t.Carried.Data)
	}
	for _, e := range t.Events {
		n += len(e) + 6
	}
	for _, c := range t.Commands {
		n += len(c.Payload.Data) + 128
	}
	return n
}
