package client

import "github.com/gesta-db/gesta/api/wire"

// frame is a batch of tasks for a handler. If it arrived over the network, its tasks, strings and data point into a
// buffer that is reused once the tasks are done.
type frame struct {
	wire.ServerFrame
	memory []byte    // the receive buffer
	parts  []partRef // the tasks that are parts of multipart tasks
}

// parse decodes a ServerFrame.
func (f *frame) parse(b []byte) error {
	f.parts = f.parts[:0]
	return f.Read(b)
}
