package node

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/vfs"
)

// recoverName is the note in a data folder that a forced recovery has begun. The next start ends it.
const recoverName = "recover"

// What stands in the note besides.
const (
	besideOthers = "beside others\n" // first, when the node may go on alone although others answer
	dropTokens   = "drop tokens\n"   // when all tokens are to be revoked
)

// knockTimeout is how long another node may take to answer before it counts as gone.
const knockTimeout = 2 * time.Second

// dialer connects to an address of another node.
type dialer func(ctx context.Context, addr string) (net.Conn, error)

// Recovery says what a forced recovery may do besides.
type Recovery struct {
	// BesideOthers: other nodes of the cluster may answer; there are two clusters then.
	BesideOthers bool
	// WithoutShards: the folder may lack shards; they begin anew, empty.
	WithoutShards bool
	// Tokens says whether the tokens in the folder still hold; it must be said when there are some.
	Tokens Tokens
}

// Tokens is what becomes of tokens when a folder is recovered: those that were revoked since the folder was copied would hold again.
type Tokens int

// What can become of them.
const (
	AskTokens Tokens = iota // refuse to recover a folder that has some
	KeepTokens
	DropTokens
)

// Recover makes the node of a data folder, which no process has open, the only one of a cluster of its own, with what the folder holds. It
// is refused while something answers where another member of the old cluster was, and where the folder lacks shards, unless that is said to be
// known. The note goes first: whoever starts the node after a crash in between ends with the same.
func Recover(fsys vfs.FS, dir string, how Recovery) (shards []uint32, err error) {
	if _, err := readIdentity(fsys, dir); isNotExist(err) {
		return nil, errs.New(errs.NotFound, "%s is not a Gesta data directory: %s not found", dir, identityName)
	}
	f, err := openFolder(fsys, dir, "")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close()) }()
	if !how.BesideOthers {
		if err := f.alone(machine{}.Dial); err != nil {
			return nil, err
		}
	}
	if !how.WithoutShards {
		if err := f.complete(); err != nil {
			return nil, err
		}
	}
	if err := f.askTokens(how.Tokens); err != nil {
		return nil, err
	}
	if err := f.noteRecovery(&how); err != nil {
		return nil, err
	}
	return f.recoverGroups()
}

// alone refuses while something answers where another member was: two halves of a cluster that both serve acknowledge different events under
// the same numbers.
func (f *folder) alone(dial dialer) error {
	members, _ := meta.In(f.fs, f.path("meta"))
	members = slices.DeleteFunc(members, func(m meta.Member) bool { return m.Replica == f.identity.Incarnation })
	refusals := make(chan error, len(members))
	for _, m := range members {
		go func() { refusals <- knock(dial, &m) }()
	}
	var err error
	for range members {
		err = cmp.Or(err, <-refusals)
	}
	return err
}

// knock refuses when something answers where a node was. Who it is cannot be asked: that may take this cluster's certificates.
func knock(dial dialer, m *meta.Member) error {
	ctx, cancel := context.WithTimeout(context.Background(), knockTimeout)
	defer cancel()
	conn, err := dial(ctx, m.Peer)
	if err != nil {
		return nil
	}
	_ = conn.Close() // nothing was sent
	return errs.New(errs.Conflict, "node %s of this cluster is reachable at %s. If a majority of the nodes can still run, start them instead to avoid data loss; otherwise stop that node first. If the address belongs to another process, or you want two separate clusters, run gesta recover with --allow-reachable-nodes", m.Node, m.Peer).
		With("node", m.Node)
}

// complete refuses a folder that lacks shards of the cluster, which other nodes held: their events would be lost although copies may be there.
// What is left of a shard that has moved away is old, and no copy.
func (f *folder) complete() error {
	members, shards := meta.In(f.fs, f.path("meta"))
	held, err := f.fs.List(f.path("shards"))
	if err != nil && !isNotExist(err) {
		return err
	}
	var missing []string
	for _, s := range shards {
		if slices.Contains(s.Replicas, f.identity.Incarnation) && slices.ContainsFunc(held, func(name string) bool {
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
	return errs.New(errs.Conflict, "%s has no replica of %s, or only a stale one from before the shard was moved. Recover from a node that has all shards, or first export the missing data from the other nodes. To continue with stale or empty shards, run gesta recover with --allow-missing-shards", f.dir, strings.Join(missing, " and ")).
		With("field", "although-shards-are-missing")
}

// askTokens refuses to decide whether old tokens hold.
func (f *folder) askTokens(said Tokens) error {
	tokens := meta.AccessIn(f.fs, f.path("meta")).Tokens
	if said != AskTokens || len(tokens) == 0 {
		return nil
	}
	var all []string
	for _, name := range slices.Sorted(maps.Keys(tokens)) {
		all = append(all, fmt.Sprintf("%s (created %s)", name, tokens[name].Created.Format(time.DateOnly)))
	}
	return errs.New(errs.Conflict, "the data directory contains tokens that would become valid again if they were revoked after it was copied: %s. Run gesta recover with --keep-tokens, or with --drop-tokens to revoke them all; admin.token remains valid either way", strings.Join(all, ", ")).
		With("field", "keep-tokens")
}

func (f *folder) noteRecovery(how *Recovery) error {
	text := "The next start of this node ends a forced recovery.\n"
	if how.BesideOthers {
		text = besideOthers
	}
	if how.Tokens == DropTokens {
		text += dropTokens
	}
	return vfs.Replace(f.fs, f.path(recoverName), []byte(text))
}

// recovering reports whether a forced recovery has begun, and does again what it began with. From here on the folder is of another cluster,
// whose id none of the others has. Until the recovery has ended nobody can have joined it, so each try may draw another.
func (f *folder) recovering(dial dialer) (bool, error) {
	note, err := f.readRecovery()
	if isNotExist(err) {
		return false, nil
	}
	f.dropTokens = strings.Contains(note, dropTokens)
	if err == nil && !strings.HasPrefix(note, besideOthers) {
		err = f.alone(dial)
	}
	if err == nil {
		_, err = f.recoverGroups()
	}
	if err != nil {
		return true, err
	}
	var drawn [4]byte
	mustRead(drawn[:])
	return true, f.belong(event.RecoveredCluster(f.identity.ClusterID, hex.EncodeToString(drawn[:])), f.identity.Founders, f.identity.Closed)
}

func (f *folder) readRecovery() (note string, err error) {
	file, err := f.fs.Open(f.path(recoverName))
	if err != nil {
		return "", err
	}
	defer file.Close()
	text := make([]byte, 256) // more than there is
	n, err := file.ReadAt(text, 0)
	if err == io.EOF {
		err = nil // a reader may say so at the end
	}
	return string(text[:n]), err
}

func (f *folder) recovered() error {
	return errors.Join(f.fs.Remove(f.path(recoverName)), f.fs.SyncDir(f.dir))
}

// recoverGroups makes this node's replicas the only ones of their groups.
func (f *folder) recoverGroups() (shards []uint32, err error) {
	if err := meta.Recover(f.fs, f.path("meta"), f.identity.Incarnation); err != nil {
		return nil, err
	}
	names, err := f.fs.List(f.path("shards"))
	if err != nil && !isNotExist(err) {
		return nil, err
	}
	for _, name := range names {
		number, err := strconv.ParseUint(name, 10, 32)
		if err != nil {
			continue // not ours
		}
		c := shard.Config{Number: uint32(number), Replica: f.identity.Incarnation, Limits: limits.Default()}
		if err := shard.Recover(c, f.fs, filepath.Join(f.path("shards"), name)); err != nil {
			return nil, err
		}
		shards = append(shards, uint32(number))
	}
	return shards, nil
}
