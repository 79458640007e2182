package client

import (
	"log/slog"
	"sync"
	"unsafe"
)

// valuePolicy decides what happens to a value that can be encoded, but will not be read back identically.
type valuePolicy struct {
	strict  bool         // refuse the value
	logger  *slog.Logger // or else warn here; nil selects the default logger
	started bool         // also check lostVariants, whose values older programs may send
}

// maxWarnings limits the warnings that are remembered for one type. Only a recursive type has unlimited paths.
const maxWarnings = 256

// warnings remembers the fields of a type that have been logged.
type warnings struct {
	mu     sync.Mutex
	logged map[string]bool
}

// add records the path of a field, and reports whether to log it.
func (w *warnings) add(path string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.logged[path] || len(w.logged) >= maxWarnings {
		return false
	}
	w.logged[path] = true
	return true
}

// admit returns change as an error if the policy is strict, and otherwise warns once for each of its fields. change
// belongs to a value of codec c, and may be nil.
func (p valuePolicy) admit(c *valueCodec, change *valueError) error {
	if change != nil && p.strict {
		return change
	}
	for ; change != nil; change = change.next {
		field := change.pattern()
		if c.warnings.add(field) {
			warningLogger(p.logger).Warn("a value will not be read back as it was written; set Strict to refuse it",
				"type", c.typ.String(), "field", field, "reason", change.problem)
		}
	}
	return nil
}

// valuePolicy returns the policy for the values that the client encodes.
func (c *Client) valuePolicy() valuePolicy {
	return valuePolicy{strict: c.opts.Strict, logger: c.opts.Logger, started: c.build != nil}
}

// policy returns the policy for the kind's values, given that of a client or service.
func (m *model[S, C, E]) policy(p valuePolicy) valuePolicy {
	p.strict = p.strict || m.Strict
	return p
}

// changedPayload is the data of a command that Entity.Command has accepted with a warning.
type changedPayload struct {
	data   []byte
	change *valueError
}

// checkStrict returns an error if the client is strict and the command still has such data.
func (c *Client) checkStrict(command *Command) *Error {
	changed := command.changed
	if changed == nil || !c.opts.Strict || unsafe.SliceData(changed.data) != unsafe.SliceData(command.Payload.Data) {
		return nil
	}
	return encodingError(changed.change)
}
