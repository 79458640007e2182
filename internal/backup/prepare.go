package backup

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// prepareTimeout limits the checks of a backup that is being applied.
const prepareTimeout = time.Minute

// closeStore closes a store that has connections. store may be nil.
func closeStore(store objects.Store) {
	if c, ok := store.(io.Closer); ok {
		_ = c.Close() // it has nothing to flush
	}
}

// repositoryOptions returns the options of a backup's repository, once for each of its keys.
func (s *Server) repositoryOptions(store objects.Store, spec *resource.Backup) (all []repository.Options, err error) {
	o := repository.Options{Store: store, Origin: event.OriginalCluster(s.o.Cluster()), NoFencing: spec.UnsafeNoFencing, Now: s.o.Clock.Now}
	if spec.Encryption == nil {
		return []repository.Options{o}, nil
	}
	for _, key := range spec.Encryption.Key {
		if o.Key, err = s.o.Secret(key.Secret); err != nil {
			return nil, errs.New(errs.Unavailable, "cannot read the encryption key: %w", err)
		}
		if len(o.Key) < repository.MinKeyBytes {
			return nil, errs.New(errs.Invalid, "the encryption key in secret %s must have at least %d bytes; generate one with: openssl rand -hex 32", key.Secret, repository.MinKeyBytes)
		}
		all = append(all, o)
	}
	return all, nil
}

// open opens a backup's repository with any of its keys. It also returns the options with the first key.
func (s *Server) open(ctx context.Context, store objects.Store, spec *resource.Backup) (repo *repository.Repository, first repository.Options, err error) {
	all, err := s.repositoryOptions(store, spec)
	if err != nil {
		return nil, first, err
	}
	for _, o := range all {
		if repo, err = repository.Open(ctx, o); errs.CodeOf(err) != errs.Invalid {
			break
		}
	}
	return repo, all[0], err
}

// probeCall is the body of methodProbe.
type probeCall struct {
	Spec json.RawMessage `json:"spec"`
	// Token identifies the marker in the store. If it is empty, the node only opens the repository.
	Token string `json:"token,omitempty"`
}

// probeResult is the response to methodProbe. It distinguishes a failed check from an unreachable node.
type probeResult struct {
	Code    errs.Code `json:"code,omitempty"`
	Message string    `json:"message,omitempty"`
}

// Prepare checks on every node that the store of a backup is usable and shared. Unless dryRun is set, it then creates
// the repository, or adds the first listed key to it. It removes no key, because the resource may fail to commit.
// Nothing else creates a repository, so a missing mount is an error later on. It returns warnings for the operator. An
// errs.Invalid error means that the resource cannot work as it is.
func (s *Server) Prepare(ctx context.Context, r *resource.Resource, dryRun bool) (notes []string, err error) {
	spec, err := r.Backup()
	if err != nil {
		return nil, err
	}
	timeout := prepareTimeout
	if deadline, ok := ctx.Deadline(); ok { // leave time to report the failure, or to apply the resource regardless
		timeout = min(timeout, time.Until(deadline)*3/4)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	store, err := s.o.OpenStore(spec.To)
	if err != nil {
		return nil, err
	}
	defer closeStore(store)
	repo, o, err := s.open(ctx, store, spec)
	missing := errs.CodeOf(err) == errs.NotFound
	if err != nil && !missing {
		return nil, permanent(err)
	}
	call := probeCall{Spec: r.Version().Spec, Token: strings.ToLower(rand.Text())}
	if err := objects.PutMarker(ctx, store, call.Token); err != nil {
		return nil, fmt.Errorf("cannot write objects: %w", err)
	}
	notes, err = s.probeAll(ctx, call)
	if failure := objects.DeleteMarker(ctx, store, call.Token); err == nil && failure != nil {
		err = fmt.Errorf("cannot delete objects: %w", failure)
	}
	if err == nil {
		notes = append(notes, foreignFilesNotes(ctx, store, spec.To)...)
	}
	if spec.Encryption != nil {
		notes = append(notes, fmt.Sprintf("keep a copy of the secret %s outside the cluster; the backup cannot be restored without it", spec.Encryption.Key[0].Secret))
	}
	switch {
	case err != nil || dryRun:
	case missing:
		if _, err = repository.Init(ctx, o); err == nil && spec.Encryption != nil {
			_, err = s.probeAll(ctx, probeCall{Spec: call.Spec}) // only now can the nodes compare their keys
		}
	case spec.Encryption != nil && len(spec.Encryption.Key) > 1:
		err = repo.AddKey(ctx, timelineID(s.o.Cluster(), r), o.Key)
	}
	return notes, permanent(err)
}

// maxNamedFiles limits the foreign files that a note names.
const maxNamedFiles = 3

// foreignFilesNotes returns a warning if a location contains files that are not part of a backup. A large repository
// is examined only in part.
func foreignFilesNotes(ctx context.Context, store objects.Store, at resource.BackupLocation) []string {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	names, _ := repository.ForeignFiles(ctx, store, maxNamedFiles) // the probe has tested listings
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("warning: %s contains foreign files, such as %.200q; the backup leaves them alone, but give it a directory or prefix of its own", at, names)}
}

// permanent sets the code errs.Invalid on the failures that waiting cannot resolve: the repository belongs to another
// cluster, or the store or the format is not supported.
func permanent(err error) error {
	if code := errs.CodeOf(err); code == errs.Conflict || code == errs.Unsupported {
		return errs.New(errs.Invalid, "%w", err)
	}
	return err
}

// probeAll runs a probe on all nodes. It returns the first failure, and a note for each node that is unreachable.
func (s *Server) probeAll(ctx context.Context, call probeCall) (notes []string, err error) {
	members := s.o.Meta.Members()
	if len(members) == 0 { // this node has not registered yet
		members = []meta.Member{{Replica: s.o.Nodes.Self()}}
	}
	results, unreachable := make([]probeResult, len(members)), make([]error, len(members))
	if deadline, ok := ctx.Deadline(); ok { // an unresponsive node must leave time for the remaining steps
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*2/3)
		defer cancel()
	}
	var probed sync.WaitGroup
	for i, m := range members {
		probed.Go(func() { results[i], unreachable[i] = methodProbe.Send(ctx, s.node(m.Replica), call) })
	}
	probed.Wait()
	for i, m := range members {
		switch result := results[i]; {
		case unreachable[i] != nil:
			notes = append(notes, fmt.Sprintf("the backup was not checked on node %s: %v", m.Node, unreachable[i]))
		case result.Code != "" && len(members) == 1:
			return nil, errs.New(result.Code, "%s", result.Message)
		case result.Code != "":
			return nil, errs.New(result.Code, "on node %s: %s", m.Node, result.Message)
		}
	}
	return notes, nil
}

func (s *Server) handleProbe(ctx context.Context, call probeCall) (result probeResult, _ error) {
	if err := s.probe(ctx, call); err != nil {
		result = probeResult{Code: errs.CodeOf(err), Message: err.Error()}
	}
	return result, nil
}

// probe tests the store from this node, and opens the repository if there is one.
func (s *Server) probe(ctx context.Context, call probeCall) error {
	body, err := resource.Parse(resource.KindBackup, call.Spec)
	if err != nil {
		return err
	}
	spec := body.(*resource.Backup)
	store, err := s.o.OpenStore(spec.To)
	if err != nil {
		return err
	}
	defer closeStore(store)
	if call.Token != "" {
		if err := objects.Probe(ctx, store, call.Token, strconv.FormatUint(s.o.Nodes.Self(), 16), spec.UnsafeNoFencing); err != nil {
			return err
		}
	}
	if _, _, err := s.open(ctx, store, spec); errs.CodeOf(err) != errs.NotFound {
		return err
	}
	return nil
}
