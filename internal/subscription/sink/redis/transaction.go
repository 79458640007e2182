package redis

import (
	"context"
	_ "embed" // for the script
	"fmt"
	"slices"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/internal/subscription"
)

//go:embed transaction.lua
var scriptBody string

// The server rejects a script with a #! line before it starts if writes are not possible, and never interrupts it
// afterwards. Only boundedScript is rejected at the memory limit.
var (
	boundedScript   = redigo.NewScript(-1, "#!lua\n"+scriptBody)
	unboundedScript = redigo.NewScript(-1, "#!lua flags=allow-oom\n"+scriptBody)
)

// transaction is a list of writes that are applied entirely, if all of its conditions are true, or not at all.
type transaction struct {
	conditions []condition
	keys       []any // of the writes
	runs       []writeRun
	// grows is set if the transaction stores data. Others also run at the memory limit, because they may free memory.
	grows bool
}

// condition requires a string, or a field of a hash, to have a value. The value "" means that it does not exist.
type condition struct {
	key, field, value string
	otherwise         error
}

// require adds a condition, and the error to return if it is false.
func (t *transaction) require(key, field, value string, otherwise error) {
	t.conditions = append(t.conditions, condition{key, field, value, otherwise})
}

// maxArgs keeps a command within Lua's stack limit. It is even, so that HSET can be split.
const maxArgs = 2000

// write adds a command. It is repeated for each maxArgs of its arguments.
func (t *transaction) write(command, key string, args ...any) {
	for ; len(args) > maxArgs; args = args[maxArgs:] {
		t.write(command, key, args[:maxArgs]...)
	}
	t.keys = append(t.keys, key)
	last, step := len(t.runs)-1, 1
	if command == "HSET" {
		step = 2
	}
	if last < 0 || !t.runs[last].accepts(command, args) {
		t.runs = append(t.runs, writeRun{command, 1, len(args), slices.Clone(args)})
		return
	}
	r := &t.runs[last]
	r.writes++
	for i := step - 1; i < len(args); i += step {
		r.args = append(r.args, args[i])
	}
}

// writeRun holds consecutive writes that differ only in their keys and values. Passing an argument to a script costs
// about as much as storing it, so they share the rest.
type writeRun struct {
	command       string
	writes, width int
	args          []any
}

// accepts reports whether a write can be added to the run.
func (r *writeRun) accepts(command string, args []any) bool {
	same := r.command == command && r.width == len(args)
	for i := 0; same && command == "HSET" && i < len(args); i += 2 {
		same = args[i] == r.args[i]
	}
	return same
}

// run executes a transaction. Nothing was written if it returns an error other than ErrOutcomeUnknown.
func (c *client) run(ctx context.Context, t *transaction) error {
	script := unboundedScript
	if t.grows {
		script = boundedScript
	}
	keys, args := []any{len(t.conditions) + len(t.keys)}, []any{len(t.conditions)}
	for _, is := range t.conditions {
		keys, args = append(keys, is.key), append(args, is.field, is.value)
	}
	for _, r := range t.runs {
		args = append(append(args, r.command, r.writes, r.width), r.args...)
	}
	var failed int
	err := c.withConn(ctx, func(conn redigo.Conn) (err error) {
		failed, err = redigo.Int(script.DoContext(ctx, conn, slices.Concat(keys, t.keys, args)...))
		if _, rejected := err.(redigo.Error); err != nil && !rejected {
			return &subscription.UnknownOutcomeError{Reason: c.secrets.Redact(err.Error())}
		}
		return err
	})
	switch {
	case err != nil || failed == 0:
		return err
	case failed <= len(t.conditions):
		return t.conditions[failed-1].otherwise
	}
	return foreignKeyFailure(t.keys[failed-len(t.conditions)-1].(string))
}

// foreignKeyFailure returns the failure for a key whose value does not have the sink's format.
func foreignKeyFailure(key string) error {
	const text = "key %.200q holds a value in another format; delete the key, or rebuild the subscription if its format has changed"
	return &subscription.Failure{Fault: subscription.FaultEvent, Code: "WRONGTYPE", Message: fmt.Sprintf(text, key)}
}
