package gateway

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
)

// batchRead is the reader's side of a batch of states. Each of its steps handles the events that are still unanswered.
type batchRead struct {
	SinkStates
	es       *entityService
	batch    *statebatch.Batch
	answered []bool
}

// Read delivers what After returns for each event of a batch. It uses the stored snapshots, then sends one request to each
// owner, and finally reads the remaining states one by one. The failure of one state affects only its result.
func (st SinkStates) Read(ctx context.Context, b *statebatch.Batch) error {
	es := &st.Gateway.entityService
	r := &batchRead{SinkStates: st, es: es, batch: b, answered: make([]bool, len(b.Events))}
	version, hasHandler := st.resolveVersion(b.Kind, b.Version)
	b.Version = version
	if hasHandler && es.admission.admit() == nil && es.auth.IsAllowed(st.Caller, authz.Read, []byte(b.Kind)) {
		if err := r.readBatched(ctx); err != nil {
			return err
		}
	}
	rest := b.Subset(r.unanswered())
	err := rest.Compute(ctx, func(ctx context.Context, i int) (*event.State, error) {
		snapshot, err := rest.Snapshot(ctx, i)
		if err != nil {
			return nil, err
		}
		return st.After(ctx, b.Kind, string(rest.Events[i].Key), rest.Events[i].Revision, snapshot, version)
	})
	b.Window = rest.Window
	return err
}

func (r *batchRead) unanswered() (indexes []int) {
	for i, answered := range r.answered {
		if !answered {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func (r *batchRead) deliver(i int, result statebatch.Result) error {
	r.answered[i] = true
	return r.batch.Deliver(i, result)
}

// readBatched reads the snapshots, and asks all owners concurrently for the other states.
func (r *batchRead) readBatched(ctx context.Context) error {
	b := r.batch
	options := batchOptions{Background: r.Background, ForExpressions: r.ForExpressions}
	switch {
	case r.Refold:
	case !r.es.hasReplica(b.Shard): // each lookup would take a round trip
		options.Snapshots = true
	default:
		if err := r.readSnapshots(ctx); err != nil {
			return err
		}
	}
	parts := r.splitByOwner(options)
	if len(parts) == 0 {
		return nil
	}
	var others sync.WaitGroup
	for _, part := range parts[1:] {
		others.Go(func() { r.askOwner(ctx, part, options) })
	}
	r.askOwner(ctx, parts[0], options)
	others.Wait()

	var err error
	b.Window = parts[0].window
	for _, part := range parts {
		b.Window.Narrow(part.window)
		err = cmp.Or(err, part.err)
	}
	return err
}

// readSnapshots answers the events that have a snapshot of the batch's version.
func (r *batchRead) readSnapshots(ctx context.Context) error {
	b := r.batch
	lookups := statebatch.Batch{Query: statebatch.Query{Events: b.Events}, Window: statebatch.Window{Min: b.Window.Min}}
	lookups.Deliver = func(i int, found statebatch.Result) error {
		if found.Err == nil {
			found.State = r.fromSnapshot(b.Kind, found.State, b.Version)
		}
		if found.Err == nil && found.State == nil {
			return nil
		}
		return r.deliver(i, found)
	}
	return lookups.Compute(ctx, b.Snapshot)
}

// ownerPart is the part of a batch that one node answers.
type ownerPart struct {
	local   bool
	node    uint64
	indexes []int

	window statebatch.Window
	err    error
}

func (r *batchRead) splitByOwner(options batchOptions) (parts []*ownerPart) {
	call := options.call(&r.batch.Query, nil)
	for _, i := range r.unanswered() {
		call.Key = string(r.batch.Events[i].Key)
		if call.Key == "" { // the single read reports that
			continue
		}
		local, node := r.es.router.owner(call)
		n := slices.IndexFunc(parts, func(p *ownerPart) bool { return p.local == local && p.node == node })
		if n < 0 {
			n = len(parts)
			parts = append(parts, &ownerPart{local: local, node: node})
		}
		parts[n].indexes = append(parts[n].indexes, i)
	}
	return parts
}

func (r *batchRead) askOwner(ctx context.Context, part *ownerPart, options batchOptions) {
	defer errs.Recover(&part.err)
	b := r.batch.Subset(part.indexes)
	b.Deliver = func(i int, result statebatch.Result) error {
		if result.Err != nil && options.needsSingleRead(errs.As(result.Err)) {
			return nil
		}
		if s := result.State; s != nil {
			converted := r.es.dispatcher.RegisteredAsJSON(b.Kind, s.Payload, r.ForExpressions)
			result.State = &event.State{Version: s.Version, Payload: converted}
		}
		return r.deliver(part.indexes[i], result)
	}
	if part.local {
		part.err = r.es.serveBatch(ctx, b, options)
	} else {
		part.err = r.es.router.forwardBatch(ctx, part.node, b, options)
	}
	part.window = b.Window
}

// needsSingleRead reports whether After may succeed where an owner has failed.
func (o batchOptions) needsSingleRead(e *errs.Error) bool {
	switch e.Code {
	case errs.TooLarge: // a single state has a more compact encoding
		return true
	case errs.NotFound: // without a barrier, the owner may have read from a replica that is behind
		return true
	}
	return e.Details["reason"] == entity.ReasonMoved || o.Snapshots // a snapshot does not need the owner
}
