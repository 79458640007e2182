package wire

import (
	"math"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/handling"
)

// ServerFrame is a gesta.v1.ServerFrame. Its decoded contents are valid until the next call of Read.
type ServerFrame struct {
	Welcome []byte // an encoded gesta.v1.Welcome
	handling.Frame
	*memory // backing arrays of the decoded contents
}

type memory struct {
	tasks       []handling.Task
	commands    []handling.Command
	payloads    []handling.Payload
	events      [][]byte
	commandPtrs []*handling.Command
}

// Fault is the wire form of the error in a handling.Fault.
type Fault struct{ Code, Message string }

// Error returns the code and the message.
func (f *Fault) Error() string { return f.Code + ": " + f.Message }

// defaultDrainReason is used for a drain request that has no reason.
const defaultDrainReason = "requested by the server"

// Append appends the encoded frame to dst. The errors of its faults must be of type *Fault.
func (f *ServerFrame) Append(dst []byte) []byte {
	c := Write(dst)
	f.fields(&c)
	return c.Bytes()
}

// Read decodes a frame. Its strings and bytes point into b, except for command metadata, which handlers retain.
func (f *ServerFrame) Read(b []byte) error {
	f.reset()
	c := Read(b, Options{Share: true})
	f.fields(&c)
	return c.Err()
}

// reset clears the reusable memory, so that no value survives from the previous frame.
func (f *ServerFrame) reset() {
	if f.memory == nil {
		f.memory = &memory{}
	}
	m := f.memory
	clear(f.Evicts)
	clear(f.Faults)
	clear(m.tasks)
	clear(m.commands)
	clear(m.payloads)
	*m = memory{m.tasks[:0], m.commands[:0], m.payloads[:0], m.events[:0], m.commandPtrs[:0]}
	f.Welcome, f.Frame = nil, handling.Frame{Evicts: f.Evicts[:0], Tasks: f.Tasks[:0], Faults: f.Faults[:0]}
}

func (f *ServerFrame) fields(c *Codec) {
	for c.Fields("frame") {
		c.Part(1, &f.Welcome)
		for i := 0; c.Open(2, i < len(f.Evicts)); i++ {
			evict(c, Item(c, &f.Evicts, i))
			c.Close()
		}
		for i := 0; c.Open(3, i < len(f.Tasks)); i++ {
			if c.Reading() {
				i = len(f.Tasks)
				f.Tasks = append(f.Tasks, Item(c, &f.tasks, 0))
			}
			f.task(c, f.Tasks[i])
			c.Close()
		}
		for i := 0; c.Open(4, i < len(f.Faults)); i++ {
			fault(c, Item(c, &f.Faults, i))
			c.Close()
		}
		if c.Open(5, f.Drain != "") {
			if message(c, &f.Drain); f.Drain == "" {
				f.Drain = defaultDrainReason
			}
			c.Close()
		}
		for i := 0; c.Open(6, i < len(f.Warnings)); i++ {
			message(c, Item(c, &f.Warnings, i))
			c.Close()
		}
		for i := 0; c.Open(7, i < len(f.Invitations)); i++ {
			invitation(c, Item(c, &f.Invitations, i))
			c.Close()
		}
	}
}

func invitation(c *Codec, v *handling.Invitation) {
	for c.Fields("invitation") {
		c.Text(1, &v.NodeID)
		c.Text(2, &v.Address)
		c.Part(3, &v.Ticket)
	}
}

func evict(c *Codec, e *handling.Evict) {
	for c.Fields("evict") {
		c.Text(1, &e.Kind)
		c.Text(2, &e.Key)
		Number(c, 3, &e.Session)
	}
}

func fault(c *Codec, f *handling.Fault) {
	why, _ := f.Err.(*Fault)
	if c.Reading() {
		why = new(Fault)
		f.Err = why
	}
	for c.Fields("fault") {
		Number(c, 1, &f.TaskID)
		c.Text(2, &f.Kind)
		c.Text(3, &f.Key)
		c.Text(4, &why.Code)
		c.Text(5, &why.Message)
	}
}

func (f *ServerFrame) task(c *Codec, t *handling.Task) {
	events, orders := &t.Events, &t.Commands
	if c.Reading() {
		events, orders = &f.events, &f.commandPtrs
	}
	firstEvent, firstCommand := len(*events), len(*orders)
	for c.Fields("task") {
		Number(c, 1, &t.ID)
		if !t.Follows {
			taskOf(c, t)
		}
		c.List(8, events)
		c.Flag(9, &t.More)
		for i := 0; c.Open(10, i < len(*orders)); i++ {
			if c.Reading() {
				i = len(f.commandPtrs)
				f.commandPtrs = append(f.commandPtrs, Item(c, &f.commands, 0))
			}
			f.command(c, (*orders)[i])
			c.Close()
		}
		Number(c, 11, &t.StateAt)
		c.Flag(12, &t.WantState)
		c.Flag(13, &t.EveryState)
	}
	if c.Reading() {
		t.Events, t.Commands = slices.Clip(f.events[firstEvent:]), slices.Clip(f.commandPtrs[firstCommand:])
	}
}

// taskOf encodes or decodes a task's entity and base state, which only the first part of a multipart task has.
func taskOf(c *Codec, t *handling.Task) {
	c.Text(2, &t.Kind)
	c.Text(3, &t.Key)
	Number(c, 4, &t.Session)
	Number(c, 5, &t.Revision)
	base := uint64(t.Base)
	Number(c, 6, &base)
	t.Base = handling.Base(min(base, math.MaxUint8))
	if c.Open(7, t.Carried != nil) {
		State(c, Made(c, &t.Carried), &t.CarriedAt)
		c.Close()
	}
}

func (f *ServerFrame) command(c *Codec, m *handling.Command) {
	for c.Fields("command") {
		c.Text(1, &m.ID)
		c.Text(2, &m.Name)
		if c.Open(3, m.Payload != nil) {
			if c.Reading() {
				m.Payload = Item(c, &f.payloads, 0)
			}
			Payload(c, m.Payload)
			c.Close()
		}
		c.Pairs(4, &m.Metadata)
		c.Flag(5, &m.ReturnState)
		received := uint64(m.Received)
		c.Fixed(6, &received)
		m.Received = int64(received)
		c.Flag(7, &m.Direct)
	}
	if c.Reading() {
		for i, p := range m.Metadata {
			m.Metadata[i] = handling.Pair{Name: strings.Clone(p.Name), Value: strings.Clone(p.Value)}
		}
	}
}
