package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/wire"
)

// The client sets two request fields by itself, so that a call reaches a build that fits it: strict, if this process
// serves the command with all of its fields, and state_version, if a definition will decode the state or the client is
// started. Older nodes reject both, and the call is then repeated without them.

// olderNodeInterval is how long a client omits the implicit fields after a node has rejected them.
const olderNodeInterval = 10 * time.Second

// routingHeader is the response header of Runtime.Attach with which a node confirms that it records command fields.
const routingHeader = "gesta-routing"

// localBuild is a service that this process serves. It lasts through reconnects.
type localBuild struct {
	cluster string                               // see clusterKey
	kinds   map[string]map[string]*commandFields // by kind and command
	// onOlderNode is set if the handler's latest node ignored its fields, so that no strict command would reach it.
	onOlderNode atomic.Bool
}

// localBuilds lists the services of all clients. Writers hold mu and replace the slice.
var localBuilds struct {
	mu  sync.Mutex
	all atomic.Pointer[[]*localBuild]
}

// clusterKey returns a string that is equal for clients that are known to reach the same cluster.
func clusterKey(c *Client) string {
	if c.opts.Dial != nil { // the addresses can mean anything
		return fmt.Sprintf("%p", c)
	}
	return strings.Join(slices.Sorted(slices.Values(c.opts.Addrs)), ",")
}

func loadLocalBuilds() []*localBuild {
	if all := localBuilds.all.Load(); all != nil {
		return *all
	}
	return nil
}

// addLocalBuild records that the client serves the kinds, which must be valid, until the result is removed.
func (c *Client) addLocalBuild(kinds []Kind) *localBuild {
	b := &localBuild{cluster: c.cluster, kinds: map[string]map[string]*commandFields{}}
	for _, k := range kinds {
		b.kinds[k.kindName()], _ = k.commandFields()
	}
	localBuilds.mu.Lock()
	defer localBuilds.mu.Unlock()
	all := append(slices.Clone(loadLocalBuilds()), b)
	localBuilds.all.Store(&all)
	return b
}

func (b *localBuild) remove() {
	localBuilds.mu.Lock()
	defer localBuilds.mu.Unlock()
	all := slices.DeleteFunc(slices.Clone(loadLocalBuilds()), func(other *localBuild) bool { return other == b })
	localBuilds.all.Store(&all)
}

// impliesStrict reports whether this process serves a command with all of its fields.
func (c *Client) impliesStrict(command *Command) bool {
	for _, b := range loadLocalBuilds() {
		if b.cluster == c.cluster && !b.onOlderNode.Load() && b.kinds[command.Kind][command.Name].covers(&command.Payload) {
			return c.implicitFields.isEnabled()
		}
	}
	return false
}

// addImplicitFields sets the implicit fields of a command. It reports whether they are all that an older node would
// reject.
func (c *Client) addImplicitFields(command *Command) (optional bool) {
	if !command.ReturnState && c.build == nil {
		command.StateVersion = nil
	}
	explicit := command.Strict || command.StateVersion != nil
	command.Strict = command.Strict || c.impliesStrict(command)
	if c.implicitFields.isEnabled() {
		command.StateVersion = c.preferredVersion(command)
	}
	return !explicit && (command.Strict || command.StateVersion != nil)
}

// preferredVersion returns the state version of the build that should decide a command, or nil if any will do.
func (c *Client) preferredVersion(command *Command) *uint32 {
	switch {
	case c.build != nil:
		return cmp.Or(command.StateVersion, command.definedVersion, c.build.stateVersions[command.Kind])
	case command.ReturnState:
		return cmp.Or(command.StateVersion, command.definedVersion)
	}
	return nil
}

// optionalFields records when a node last rejected a group of fields. It is safe for concurrent use.
type optionalFields struct{ rejectedAt atomic.Pointer[time.Time] }

func (f *optionalFields) isEnabled() bool {
	rejected := f.rejectedAt.Load()
	return rejected == nil || time.Since(*rejected) >= olderNodeInterval
}

func (f *optionalFields) pause() { f.rejectedAt.Store(new(time.Now())) }

// isUnknownField reports whether a node has rejected a request because it does not know one of its fields.
func isUnknownField(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Code != CodeUnsupported {
		return false
	}
	_, ok = e.Details["field"]
	return ok
}

// adaptToOlderNode removes the newest optional fields from a rejected call, and reports whether it had any. Release 0.6
// rejects state_version only in a transaction. It accepts strict, which must stay, or a build could drop a field.
func (c *Client) adaptToOlderNode(cl *call) bool {
	switch {
	case cl.removeTransactionVersions():
		c.transactionVersions.pause()
	case cl.implicit:
		cl.removeImplicitFields()
		c.implicitFields.pause()
	default:
		return false
	}
	return true
}

// removeTransactionVersions encodes a transaction again without state versions, and reports whether it had any.
func (cl *call) removeTransactionVersions() (removed bool) {
	var r wire.TransactRequest
	if cl.transaction == nil || r.Read(cl.request, wire.Options{}) != nil {
		return false
	}
	for i := range r.Commands {
		removed = removed || r.Commands[i].StateVersion != nil
		r.Commands[i].StateVersion = nil
	}
	cl.request = r.Append(nil)
	return removed
}

// removeImplicitFields encodes a command or a transaction again, with the same IDs. A request that cannot be decoded is
// left for the server to reject.
func (cl *call) removeImplicitFields() {
	cl.implicit = false
	if cl.transaction == nil {
		var r wire.ExecuteRequest
		if r.Read(cl.request, wire.Options{}) == nil {
			r.Strict = false
			r.StateVersion = nil
			cl.request = r.Append(nil)
		}
		return
	}
	var r wire.TransactRequest
	if r.Read(cl.request, wire.Options{}) == nil {
		for i := range r.Commands {
			r.Commands[i].Strict = false
		}
		cl.request = r.Append(nil)
	}
}

// statePreferring is like State, but prefers a state version unless opts do.
func (c *Client) statePreferring(ctx context.Context, kind, key string, version uint32, opts []StateOption) (StateResult, error) {
	ctx, cancel := timeout(ctx, c.opts.Timeout)
	defer cancel()
	if c.implicitFields.isEnabled() {
		r, err := c.State(ctx, kind, key, append([]StateOption{InStateVersion(version)}, opts...)...)
		if !isUnknownField(err) {
			return r, err
		}
		c.implicitFields.pause()
	}
	return c.State(ctx, kind, key, opts...)
}
