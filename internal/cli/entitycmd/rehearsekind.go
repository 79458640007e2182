package entitycmd

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/constraint"
	"github.com/gesta-db/gesta/internal/entity/statediff"
	"github.com/gesta-db/gesta/internal/schema"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

const (
	// rehearsalConcurrency limits the entities in flight, and with them the memory and the load on the running build.
	rehearsalConcurrency = 8
	// progressLogInterval is the time between progress messages if standard error is not a terminal.
	progressLogInterval = 10 * time.Second
	// scanTimeout limits the wait for a node to scan the event versions of a kind.
	scanTimeout = 10 * time.Minute
	// reattachTimeout limits the wait for a running build that is reconnecting, or that the node has yet to learn of.
	reattachTimeout      = 30 * time.Second
	reattachPollInterval = 250 * time.Millisecond
)

// kindRehearsal rehearses the entities of one kind.
type kindRehearsal struct {
	server    *client.Client
	build     candidateBuild
	kind      string
	hello     *gestav1.Hello
	allowed   []statediff.Path
	running   *client.ServedKind // nil if the kind had no handler when the command started
	isStarted bool               // the candidate uses start, and CheckStart has checked it

	constraints []*constraint.Set

	// Set by run before it checks the first entity.
	declaration *gestav1.EntityKind
	messages    *schema.Set // the candidate's Protobuf descriptors
	types       *declared.Kind
	isServed    bool // a running build is attached
}

// run adds the results for all entities, or for a sample if that is not 0, to report.
func (r *kindRehearsal) run(ctx context.Context, a *command.App, sample uint64, report *rehearsalReport) (err error) {
	r.declaration = storedVersionsOf(r.declared())
	r.messages, err = schema.Parse(r.hello.Descriptors)
	if err != nil {
		return err
	}
	r.types = declared.FromKind(r.declared(), r.messages)
	report.StateVersion = r.declaration.GetState().GetVersion()
	report.acceptsAnyState = r.allows(nil)
	progress := command.StartProgress(a.Env, "scanning "+r.kind, "entities")
	defer progress.Finish()
	checked, err := r.checkBuild(ctx)
	if client.CodeOf(err) == client.CodeNotFound {
		return nil // the kind is new
	}
	if err != nil {
		return err
	}
	if r.isStarted {
		checked.Refusal = "" // that of CheckStart also considers the build's own resources
	}
	report.addBuildCheck(checked)
	r.isServed = len(checked.StateVersions) > 0
	total, keys, err := r.sampleKeys(ctx, sample, progress)
	if err != nil {
		return err
	}
	if sample > 0 {
		report.SampledFrom = total
		total = uint64(len(keys))
	}
	loggedAt := time.Now()
	err = r.checkAll(ctx, keys, func(result entityResult) {
		report.add(result)
		done := int64(report.Entities)
		progress.SetPhase("rehearsing "+r.kind, done, command.FractionOf(done, total))
		if !a.ErrTerminal && time.Since(loggedAt) >= progressLogInterval {
			a.Note("rehearsing %s: %s of %s entities", r.kind, display.Thousands(report.Entities), display.Thousands(total))
			loggedAt = time.Now()
		}
	})
	if err == nil && report.Skipped == report.Entities && report.Entities < report.SampledFrom {
		return errs.New(errs.Unavailable, "the rehearsal is incomplete, because the sample of %s has only deleted entities; "+
			"increase --sample", r.kind)
	}
	return err
}

// declared returns the candidate's whole declaration of the kind.
func (r *kindRehearsal) declared() *gestav1.EntityKind {
	i := slices.IndexFunc(r.hello.Kinds, func(k *gestav1.EntityKind) bool { return k.Name == r.kind })
	return r.hello.Kinds[i]
}

// storedVersionsOf returns the part of a declaration that a load or a scan needs: the versions of the state and the
// events. Commands, fields and schemas would enlarge every request, and commands would cause a search of the timers.
func storedVersionsOf(k *gestav1.EntityKind) *gestav1.EntityKind {
	k = proto.CloneOf(k)
	k.Commands = nil
	if k.State != nil {
		k.State.Schema = ""
	}
	for _, e := range slices.Concat(k.Events, k.Ignored) {
		e.Fields, e.Schemas = nil, nil
	}
	return k
}

// compareDeclarations reports a candidate that has another service name than the running builds, or lacks their commands.
func (r *kindRehearsal) compareDeclarations() (findings []*finding) {
	running := r.running
	if running == nil || r.isStarted { // the server reports both for a started build
		return nil
	}
	isSameService := func(h client.AttachedHandler) bool { return h.Service == r.hello.Service }
	if len(running.Handlers) > 0 && !slices.ContainsFunc(running.Handlers, isSameService) {
		findings = append(findings, &finding{
			Type:    findingRefused,
			Subject: "service " + r.hello.Service + " cannot attach while " + running.Handlers[0].Service + " serves the kind",
			Remedy:  "keep the service name",
		})
	}
	commands := r.declared().Commands
	if len(commands) == 0 { // the candidate accepts any
		return findings
	}
	for _, name := range running.Commands {
		if !slices.ContainsFunc(commands, func(c *gestav1.CommandType) bool { return c.Name == name }) {
			findings = append(findings, &finding{
				Type: findingRemoved, Subject: "command " + name, Remedy: removedRemedy,
			})
		}
	}
	return findings
}

// allows reports whether --allow-change covers a path.
func (r *kindRehearsal) allows(path statediff.Path) bool {
	return slices.ContainsFunc(r.allowed, func(p statediff.Path) bool { return p.Covers(path) })
}

// checkBuild has the server check the declaration.
func (r *kindRehearsal) checkBuild(ctx context.Context) (*gestav1.CheckBuildResponse, error) {
	return r.awaitCheck(ctx, &gestav1.CheckBuildRequest{
		Kind: r.kind, Declaration: r.declared(), Service: r.hello.Service, Build: r.hello.Build, Descriptors: r.hello.Descriptors,
		Started: r.isStarted,
	})
}

// awaitCheck repeats a CheckBuild call until the server has scanned the topic, and knows the running build.
func (r *kindRehearsal) awaitCheck(ctx context.Context, q *gestav1.CheckBuildRequest) (*gestav1.CheckBuildResponse, error) {
	for started := time.Now(); time.Since(started) < scanTimeout; {
		checked, err := r.server.CheckBuild(ctx, q)
		switch {
		case err != nil:
			return nil, err
		case checked.Scanning:
		case len(checked.StateVersions) > 0, r.running == nil, time.Since(started) > reattachTimeout:
			return checked, nil
		default:
			if err := retry.Sleep(ctx, reattachPollInterval); err != nil {
				return nil, err
			}
		}
	}
	return nil, errs.New(errs.Unavailable, "the server has not scanned the events of %s within %v; "+
		"check gesta status, and run the rehearsal again to continue the scan", r.kind, scanTimeout)
}

// sampleKeys counts the entities, and selects up to n of them with equal probability.
func (r *kindRehearsal) sampleKeys(ctx context.Context, n uint64, progress *command.Progress) (total uint64, keys []string, err error) {
	err = r.eachKey(ctx, func(key string) {
		total++
		progress.Set(int64(total), -1)
		slot := rand.N(total)
		if total <= n {
			keys = append(keys, key)
		} else if slot < n {
			keys[slot] = key
		}
	})
	return total, keys, err
}

// eachKey calls visit for each entity. A kind without a topic has none.
func (r *kindRehearsal) eachKey(ctx context.Context, visit func(key string)) error {
	err := eachStream(ctx, r.server, r.kind, "", func(_, key string) (bool, error) {
		if key != "" { // a stream may have the empty key, but an entity cannot
			visit(key)
		}
		return true, ctx.Err()
	})
	if client.CodeOf(err) == client.CodeNotFound {
		return nil
	}
	return err
}

// checkAll checks the entities with the given keys, or all if keys is nil. It calls record for one result at a time,
// and stops at the first error.
func (r *kindRehearsal) checkAll(parent context.Context, keys []string, record func(entityResult)) error {
	ctx, fail := context.WithCancelCause(parent)
	defer fail(nil)
	queue := make(chan string)
	var recording sync.Mutex
	var workers sync.WaitGroup
	for range r.concurrency() {
		workers.Go(func() {
			for key := range queue {
				result, err := r.checkEntity(ctx, key)
				if err != nil {
					fail(err)
					return
				}
				recording.Lock()
				record(result)
				recording.Unlock()
			}
		})
	}
	enqueue := func(key string) {
		select {
		case queue <- key:
		case <-ctx.Done():
		}
	}
	var err error
	if keys == nil {
		err = r.eachKey(ctx, enqueue)
	}
	for _, key := range keys {
		enqueue(key)
	}
	close(queue)
	workers.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

// concurrency returns the number of entities to check at once, within the limits that the candidate has declared.
func (r *kindRehearsal) concurrency() uint32 {
	const n = rehearsalConcurrency
	return min(n, cmp.Or(r.hello.Credit, n), cmp.Or(r.declaration.Concurrency, n))
}
