package client

import (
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
// serves the command with all of its fields, and state_version, if a definition will decode the state. Older nodes
// reject both, and the call is then repeated without them.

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
			return c.sendsImplicitFields()
		}
	}
	return false
}

// addImplicitFields sets the implicit fields of a command. It reports whether they are all that an older node would
// reject.
func (c *Client) addImplicitFields(command *Command) (optional bool) {
	explicit := command.Strict || command.StateVersion != nil
	command.Strict = command.Strict || c.impliesStrict(command)
	if command.ReturnState && command.StateVersion == nil && c.sendsImplicitFields() {
		command.StateVersion = command.definedVersion
	}
	return !explicit && (command.Strict || command.StateVersion != nil)
}

func (c *Client) sendsImplicitFields() bool {
	rejected := c.fieldsRejectedAt.Load()
	return rejected == nil || time.Since(*rejected) >= olderNodeInterval
}

func (c *Client) pauseImplicitFields() {
	now := time.Now()
	c.fieldsRejectedAt.Store(&now)
}

// isUnknownField reports whether a node has rejected a request because it does not know one of its fields.
func isUnknownField(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Code != CodeUnsupported {
		return false
	}
	_, ok = e.Details["field"]
	return ok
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
	if c.sendsImplicitFields() {
		r, err := c.State(ctx, kind, key, append([]StateOption{InStateVersion(version)}, opts...)...)
		if !isUnknownField(err) {
			return r, err
		}
		c.pauseImplicitFields()
	}
	return c.State(ctx, kind, key, opts...)
}
