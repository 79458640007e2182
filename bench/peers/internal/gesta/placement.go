package gesta

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// pinnedLeader is the first node.
const pinnedLeader = "n1"

// PinLeaders makes the first node the leader of the meta group and of shard 1.
func (c *Cluster) PinLeaders(ctx context.Context) error {
	for _, shard := range []string{"0", "1"} {
		if _, err := c.Nodes[0].Run(ctx, "cluster", "transfer", shard, pinnedLeader); err != nil {
			return err
		}
	}
	return c.CheckLeaders(ctx)
}

// CheckLeaders returns an error unless the first node leads both groups.
func (c *Cluster) CheckLeaders(ctx context.Context) error {
	raw, err := c.Nodes[0].RunJSON(ctx, "cluster", "status")
	if err != nil {
		return err
	}
	type group struct{ Leader string }
	var status struct{ Groups []group }
	if err := json.Unmarshal(raw, &status); err != nil {
		return err
	}
	if !slices.Equal(status.Groups, []group{{pinnedLeader}, {pinnedLeader}}) {
		return fmt.Errorf("the leaders are %v, want %s for both groups", status.Groups, pinnedLeader)
	}
	return nil
}

// FollowerFirstAddrs is like Addrs, but starts with the last node.
func (c *Cluster) FollowerFirstAddrs() string {
	addrs := slices.Clone(c.clients)
	slices.Reverse(addrs)
	return strings.Join(addrs, ",")
}
