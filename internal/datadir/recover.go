package datadir

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// recoverName is the name of the marker file that records that a forced recovery has begun. The next start completes
// the recovery.
const recoverName = "recover"

// Optional lines in the recovery marker file. They are stored on disk and must not change.
const (
	markerAllowReachable = "beside others\n" // first line; recover even if other nodes are reachable
	markerDropTokens     = "drop tokens\n"   // revoke all tokens
)

// RecoveryNotice describes the state of a cluster after a forced recovery or a restore.
const RecoveryNotice = "subscriptions, timers, sources, retention and backups stay paused until you resume them; \"gesta status\" shows what is still paused"

// probeTimeout is how long another node may take to accept a connection before it is considered unreachable.
const probeTimeout = 2 * time.Second

// dialer connects to an address of another node.
type dialer func(ctx context.Context, addr string) (net.Conn, error)

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// exceptOwnAddress returns a dialer for which this node's own peer address is unreachable. A restored node may take
// over the address of a node of the old cluster.
func exceptOwnAddress(dial dialer, own string) dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == own {
			return nil, fmt.Errorf("%s is this node's address", addr)
		}
		return dial(ctx, addr)
	}
}

// Recovery holds the options of a forced recovery.
type Recovery struct {
	// AllowReachableNodes permits recovery while other nodes of the cluster are reachable, which results in two
	// clusters.
	AllowReachableNodes bool
	// AllowMissingShards permits recovery from a directory that lacks some shards. They are recreated empty.
	AllowMissingShards bool
	// Tokens selects whether the stored tokens remain valid. It must be set if there are any.
	Tokens Tokens
	// Dial probes the other nodes. It defaults to TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// dialer returns Dial or its default.
func (r Recovery) dialer() dialer {
	if r.Dial == nil {
		return dialTCP
	}
	return r.Dial
}

// Tokens selects what a forced recovery does with stored tokens. Keeping them makes tokens valid again that were
// revoked after the directory was copied.
type Tokens int

// The policies for tokens in a forced recovery.
const (
	RequireTokenPolicy Tokens = iota // fail if the directory contains tokens
	KeepTokens
	DropTokens
)

// Recover turns the node in a data directory into the only member of a new cluster that has the directory's data. The
// directory must not be in use. Unless the options allow it, Recover fails if another member's address is reachable or
// if the directory lacks shards.
//
// The marker file is written before any replica is changed, so that the next start completes the recovery even after a
// crash.
func Recover(fsys vfs.FS, dir string, how Recovery) (shards []uint32, err error) {
	if _, err := readIdentity(fsys, dir); isNotExist(err) {
		return nil, errs.New(errs.NotFound, "%s is not a Gesta data directory: %s not found", dir, identityName)
	}
	f, err := Open(fsys, dir, "")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if !how.AllowReachableNodes {
		if err := f.checkPeersUnreachable(how.dialer()); err != nil {
			return nil, err
		}
	}
	if !how.AllowMissingShards {
		if err := f.checkAllShardsPresent(); err != nil {
			return nil, err
		}
	}
	if err := f.checkTokenPolicy(how.Tokens); err != nil {
		return nil, err
	}
	if err := f.writeRecoveryMarker(&how); err != nil {
		return nil, err
	}
	return f.recoverGroups()
}

// checkPeersUnreachable returns an error if any other member's address accepts connections. If both halves of a cluster
// served requests, they would acknowledge different events at the same offsets.
func (d *Dir) checkPeersUnreachable(dial dialer) error {
	members, _ := meta.ReadTopology(d.fs, d.Path("meta"))
	members = slices.DeleteFunc(members, func(m meta.Member) bool { return m.Replica == d.identity.Incarnation })
	if m := reachableMember(dial, members); m != nil {
		return errs.New(errs.Conflict, "node %s of this cluster is reachable at %s. If a majority of the nodes can still run, start them instead to avoid data loss; otherwise stop that node first. If the address belongs to another process, or you want two separate clusters, run gesta recover with --allow-reachable-nodes", m.Node, m.Peer).
			With("node", m.Node)
	}
	return nil
}

// reachableMember returns a member whose peer address accepts a connection, or nil. It does not identify the listening
// process, because that may require the cluster's certificates.
func reachableMember(dial dialer, members []meta.Member) (found *meta.Member) {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	reachable := make(chan *meta.Member, len(members))
	for _, m := range members {
		go func() {
			conn, err := dial(ctx, m.Peer)
			if err != nil {
				reachable <- nil
				return
			}
			_ = conn.Close() // nothing was sent
			reachable <- &m
		}()
	}
	for range members {
		found = cmp.Or(found, <-reachable)
	}
	return found
}

// checkAllShardsPresent returns an error if the directory lacks any shard of the cluster. That shard's events would be
// lost, although other nodes may still have them. Leftover files of a shard that was moved away are stale and do not
// count.
func (d *Dir) checkAllShardsPresent() error {
	members, shards := meta.ReadTopology(d.fs, d.Path("meta"))
	held, err := d.fs.List(d.Path("shards"))
	if err != nil && !isNotExist(err) {
		return err
	}
	var missing []string
	for _, s := range shards {
		if slices.Contains(s.Replicas, d.identity.Incarnation) && slices.ContainsFunc(held, func(name string) bool {
			n, err := strconv.ParseUint(name, 10, 32)
			return err == nil && uint32(n) == s.Number
		}) {
			continue
		}
		var at []string
		for _, m := range members {
			if slices.Contains(s.Replicas, m.Replica) {
				at = append(at, m.Node)
			}
		}
		missing = append(missing, fmt.Sprintf("shard %d (previously on %s)", s.Number, cmp.Or(strings.Join(at, ", "), "removed nodes")))
	}
	if len(missing) == 0 {
		return nil
	}
	return errs.New(errs.Conflict, "%s has no replica of %s, or only a stale one from before the shard was moved. Recover from a node that has all shards, or first export the missing data from the other nodes. To continue with stale or empty shards, run gesta recover with --allow-missing-shards", d.dir, strings.Join(missing, " and ")).
		With("field", "allow-missing-shards")
}

// checkTokenPolicy returns an error if the directory contains tokens and the operator has not chosen to keep or drop
// them.
func (d *Dir) checkTokenPolicy(policy Tokens) error {
	tokens := meta.ReadAccess(d.fs, d.Path("meta")).Tokens
	if policy != RequireTokenPolicy || tokens.Len() == 0 {
		return nil
	}
	var all []string
	for name, t := range tokens.All() {
		all = append(all, fmt.Sprintf("%s (created %s)", name, t.Created.Format(time.DateOnly)))
	}
	return errs.New(errs.Conflict, "the data directory contains access tokens: %s. Any of them that was revoked or rotated after this directory was last updated would become valid again, with its old secret. Run gesta recover with --keep-tokens to accept that, or with --drop-tokens to revoke them all; admin.token remains valid either way", strings.Join(all, ", ")).
		With("field", "keep-tokens")
}

func (d *Dir) writeRecoveryMarker(how *Recovery) error {
	text := "The next start of this node ends a forced recovery.\n"
	if how.AllowReachableNodes {
		text = markerAllowReachable
	}
	if how.Tokens == DropTokens {
		text += markerDropTokens
	}
	return vfs.Replace(d.fs, d.Path(recoverName), []byte(text))
}

// ResumeRecovery reports whether a forced recovery has begun and, if so, repeats its steps. It then gives the directory
// a new cluster ID that no other node has. Each attempt may choose a different ID, because no node can join before the
// recovery completes. own is this node's peer address.
func (d *Dir) ResumeRecovery(dial dialer, own string) (bool, error) {
	text, err := d.readFile(recoverName)
	if isNotExist(err) {
		return false, nil
	}
	note := string(text)
	d.DropTokens = strings.Contains(note, markerDropTokens)
	if err == nil && !strings.HasPrefix(note, markerAllowReachable) {
		err = d.checkPeersUnreachable(exceptOwnAddress(dial, own))
	}
	if err == nil {
		_, err = d.recoverGroups()
	}
	if err != nil {
		return true, err
	}
	var suffix [4]byte
	mustRead(suffix[:])
	return true, d.SetCluster(event.RecoveredCluster(d.identity.ClusterID, hex.EncodeToString(suffix[:])), d.identity.Founders, d.identity.AccessEnforced)
}

// FinishRecovery removes the marker of a forced recovery.
func (d *Dir) FinishRecovery() error { return d.remove(recoverName) }

// recoverGroups makes each local replica the only member of its Raft group, and returns the recovered shards.
func (d *Dir) recoverGroups() (shards []uint32, err error) {
	if err := meta.Recover(d.fs, d.Path("meta"), d.identity.Incarnation); err != nil {
		return nil, err
	}
	names, err := d.fs.List(d.Path("shards"))
	if err != nil && !isNotExist(err) {
		return nil, err
	}
	for _, name := range names {
		number, err := strconv.ParseUint(name, 10, 32)
		if err != nil {
			continue // not a shard directory
		}
		c := shard.Config{Number: uint32(number), Replica: d.identity.Incarnation, Limits: limits.Default()}
		if err := shard.Recover(c, d.fs, filepath.Join(d.Path("shards"), name)); err != nil {
			return nil, err
		}
		shards = append(shards, uint32(number))
	}
	return shards, nil
}
