package backupcmd

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/datadir"
)

// RecoverCmd is "gesta recover".
type RecoverCmd struct {
	Dir                 string `arg:"" name:"dir" help:"Data directory of a stopped node, or a copy of one."`
	Accept              bool   `name:"accept-loss-of-acknowledged-events" help:"Confirm that acknowledged events that are missing from this directory will be lost."`
	AllowReachableNodes bool   `name:"allow-reachable-nodes" help:"Proceed even if another node of the cluster is reachable. This results in two separate clusters (split brain)."`
	Keep                bool   `name:"keep-tokens" xor:"tokens" help:"Keep the authentication tokens stored in the directory valid, including any that were revoked after the directory was copied. If the directory contains tokens, either this flag or --drop-tokens is required."`
	Drop                bool   `name:"drop-tokens" xor:"tokens" help:"Revoke all authentication tokens stored in the directory."`
	AllowMissingShards  bool   `name:"allow-missing-shards" help:"Proceed even if the directory has no replica, or only a stale one, of some shards. A shard with a stale replica continues from that data, and a shard without a replica starts empty."`
}

// Help returns the detailed help for gesta recover.
func (RecoverCmd) Help() string {
	return `Forced recovery is the last resort for disaster recovery after a cluster has permanently lost its quorum, and the final step of
restoring a copy of a data directory. The node becomes the only member of a new cluster, with the data in its directory:

- Acknowledged events that are not in this directory are lost.

- Every shard starts a new history (like a PostgreSQL timeline). Positions beyond the end of the recovered data are rejected, so readers
cannot silently skip the events that replace the lost ones.

- Subscriptions, sources, retention, compaction and backups are paused until you resume them. Erasures continue.

- All other nodes are removed. They can rejoin with empty data directories.

- The new cluster has a new ID and rejects old nodes. Do not restart them with their old data: a majority of them would still accept appends.

While another node of the old cluster is reachable, this command fails and the recovered node refuses to start, because two clusters
would then serve different events at the same offsets. If a majority of the nodes can still run, start them instead of recovering.

A directory contains only the shards that had a replica on its node. If any are missing, the command lists them and fails, unless you
pass --allow-missing-shards.

Use the directory of the node with the longest log ("gesta check" shows the last offset), and keep the other directories until you have
confirmed that nothing is missing.`
}

// Run executes the command.
func (c *RecoverCmd) Run(a *command.App) error {
	if !c.Accept {
		return errs.New(errs.Invalid, "forced recovery can lose acknowledged events; read gesta recover --help, then pass --accept-loss-of-acknowledged-events").With("field", "accept-loss-of-acknowledged-events")
	}
	tokens := datadir.RequireTokenPolicy
	switch {
	case c.Keep:
		tokens = datadir.KeepTokens
	case c.Drop:
		tokens = datadir.DropTokens
	}
	shards, err := datadir.Recover(vfs.OS(), c.Dir, datadir.Recovery{AllowReachableNodes: c.AllowReachableNodes, AllowMissingShards: c.AllowMissingShards, Tokens: tokens})
	if err != nil {
		return err
	}
	a.Note("prepared %s with %s; start the node to complete the recovery", c.Dir, display.Count(uint64(len(shards)), "shard"))
	a.Note("%s", datadir.RecoveryNotice)
	return nil
}
