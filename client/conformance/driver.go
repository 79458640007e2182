package conformance

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"sync"
	"time"
)

// Driver is the connection to a running client driver. Its methods are safe for concurrent use.
type Driver struct {
	// Timeout limits each step of a script, in addition to the 20 seconds that a client's own timers may need. The
	// default is 10 seconds.
	Timeout time.Duration
	// Listen opens the listener of a scripted server. The default uses a free loopback port.
	Listen func() (net.Listener, error)
	// OnSkip, if set, is called when Play skips a script because the driver lacks a feature.
	OnSkip func(script ClientScript, feature string)

	writeMu sync.Mutex
	in      io.Writer

	mu     sync.Mutex
	lastID uint64
	calls  map[uint64]*Call
	err    error // why the driver's output ended
}

// Message is one line of a driver's output. Exactly one of Item, Result and Error is set.
type Message struct {
	ID     uint64         `json:"id"`
	Item   map[string]any `json:"item,omitzero"`
	Result map[string]any `json:"result,omitzero"`
	Error  map[string]any `json:"error,omitzero"`
}

// String returns the message as JSON, truncated for display.
func (m Message) String() string { return abbreviate(m) }

// Call is a call that has been sent to a driver.
type Call struct {
	id    uint64
	ended chan struct{} // closed after the result, the error or a failure of the driver
	added chan struct{} // signals a new message

	mu       sync.Mutex
	messages []Message
	err      error
}

// maxLine limits a line of a driver's output.
const maxLine = 64 << 20

// NewDriver returns a Driver that writes calls to in, and reads messages from out until it ends.
func NewDriver(in io.Writer, out io.Reader) *Driver {
	d := &Driver{in: in, calls: map[uint64]*Call{}}
	go func() {
		d.fail(d.receive(out))
		_, _ = io.Copy(io.Discard, out) // the driver must not block on its output while it exits
	}()
	return d
}

func (d *Driver) skipped(script ClientScript, feature string) {
	if d.OnSkip != nil {
		d.OnSkip(script, feature)
	}
}

// receive passes the driver's messages to their calls. It returns the reason why it stopped.
func (d *Driver) receive(out io.Reader) error {
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		var m Message
		if err := json.Unmarshal(lines.Bytes(), &m); err != nil || m.Item == nil && m.Result == nil && m.Error == nil {
			return fmt.Errorf("the driver printed %.200q, which is not an item, a result or an error; log to standard error", lines.Text())
		}
		d.mu.Lock()
		c := d.calls[m.ID]
		if m.Item == nil {
			delete(d.calls, m.ID)
		}
		sent := m.ID > 0 && m.ID <= d.lastID
		d.mu.Unlock()
		switch {
		case c != nil:
			c.add(m)
		case !sent:
			return fmt.Errorf("the driver printed a message for call %d, which was never sent", m.ID)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("cannot read the driver's output: %w", err)
	}
	return errors.New("the driver exited")
}

// fail ends all current and future calls with err.
func (d *Driver) fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = err
	for id, c := range d.calls {
		c.err = err
		close(c.ended)
		delete(d.calls, id)
	}
}

// Start sends a call for the named client. fields holds "op" and the operation's arguments.
func (d *Driver) Start(client string, fields map[string]any) (*Call, error) {
	c := &Call{ended: make(chan struct{}), added: make(chan struct{}, 1)}
	d.mu.Lock()
	d.lastID++
	c.id = d.lastID
	line, err := map[string]any{"id": d.lastID, "client": client}, d.err
	if err == nil {
		d.calls[d.lastID] = c
	}
	d.mu.Unlock()
	if err != nil {
		return nil, err
	}
	maps.Copy(line, fields)
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	if err := json.NewEncoder(d.in).Encode(line); err != nil {
		return nil, fmt.Errorf("cannot write to the driver: %w", err)
	}
	return c, nil
}

// Do sends a call that prints no items and returns its result. An error message is returned as an error.
func (d *Driver) Do(ctx context.Context, client string, fields map[string]any) (map[string]any, error) {
	c, err := d.Start(client, fields)
	if err != nil {
		return nil, err
	}
	m, err := c.Next(ctx)
	if err == nil && m.Result == nil {
		err = fmt.Errorf("the driver printed %v, want a result", m)
	}
	return m.Result, err
}

func (c *Call) add(m Message) {
	c.mu.Lock()
	c.messages = append(c.messages, m)
	c.mu.Unlock()
	if m.Item == nil {
		close(c.ended)
		return
	}
	select {
	case c.added <- struct{}{}:
	default:
	}
}

// take removes and returns the call's oldest message, if there is one.
func (c *Call) take() (m Message, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ok = len(c.messages) > 0; ok {
		m, c.messages = c.messages[0], c.messages[1:]
	}
	return m, ok
}

// Next returns the call's next message. It returns io.EOF after the result or the error. Only one goroutine at a time
// may call it.
func (c *Call) Next(ctx context.Context) (Message, error) {
	for {
		if m, ok := c.take(); ok {
			return m, nil
		}
		select {
		case <-c.added:
		case <-c.ended:
			if m, ok := c.take(); ok {
				return m, nil
			}
			if c.err != nil {
				return Message{}, c.err
			}
			return Message{}, io.EOF
		case <-ctx.Done():
			return Message{}, fmt.Errorf("the driver printed nothing: %w", context.Cause(ctx))
		}
	}
}

// abbreviate formats a decoded JSON value for an error message.
func abbreviate(v any) string {
	const limit = 1000
	text, _ := json.Marshal(v) // cannot fail for decoded JSON
	if len(text) > limit {
		return string(text[:limit]) + "…"
	}
	return string(text)
}
