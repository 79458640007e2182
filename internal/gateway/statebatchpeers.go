package gateway

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

const (
	// maxRequestEvents limits a request for states, and maxReplyBytes a reply that has more than one.
	maxRequestEvents = 1024
	maxReplyBytes    = 2 * limits.MiB
	// replyInterval is how long an owner starts folds for one request, so that the reader can detect a node that hangs.
	replyInterval = 100 * time.Millisecond
)

var methodStates = peer.NewMethod[statesRequest, statesReply]("entity.states")

// errReplyComplete ends the owner's batch. The reader requests the remaining states again.
var errReplyComplete = errors.New("the reply is complete")

type statesRequest struct {
	statebatch.Query
	batchOptions
	Window  statebatch.Window `json:"window"`
	Latency time.Duration     `json:"latency,omitempty"` // the result of Window.Latency
}

// statesReply has the results for at least one of the requested events.
type statesReply struct {
	Results []peerState       `json:"results"`
	Window  statebatch.Window `json:"window"`
}

// peerState is the statebatch.Result for the event with an index.
type peerState struct {
	Index int           `json:"i"`
	Took  time.Duration `json:"took,omitempty"`

	Version     uint32 `json:"v,omitempty"`
	Type        string `json:"t,omitempty"`
	ContentType string `json:"c,omitempty"`
	Data        []byte `json:"d,omitempty"`

	Code    errs.Code         `json:"code,omitempty"`
	Message string            `json:"message,omitempty"`
	Details map[string]string `json:"details,omitempty"`
}

func peerStateOf(i int, r statebatch.Result) peerState {
	if r.Err != nil {
		e := errs.As(r.Err)
		return peerState{Index: i, Took: r.Took, Code: e.Code, Message: e.Message, Details: e.Details}
	}
	s := r.State
	return peerState{Index: i, Took: r.Took, Version: s.Version, Type: s.Type, ContentType: s.ContentType, Data: s.Data}
}

func (s *peerState) result() statebatch.Result {
	if s.Code != "" {
		return statebatch.Result{Took: s.Took, Err: &errs.Error{Code: s.Code, Message: s.Message, Details: s.Details}}
	}
	payload := event.Payload{Type: s.Type, ContentType: s.ContentType, Data: s.Data}
	return statebatch.Result{Took: s.Took, State: &event.State{Version: s.Version, Payload: payload}}
}

// forwardBatch has another node serve a batch, in as many requests as the limits require.
func (er *entityRouter) forwardBatch(ctx context.Context, node uint64, b *statebatch.Batch, o batchOptions) error {
	pending := make([]int, len(b.Events))
	for i := range pending {
		pending[i] = i
	}
	for len(pending) > 0 {
		asked := pending[:min(len(pending), maxRequestEvents)]
		reply, err := er.requestStates(ctx, node, b.Subset(asked), o)
		if err != nil {
			return failBatch(b.Subset(pending), err)
		}
		reply.Window.Latency = b.Window.Latency
		b.Window = reply.Window
		answered := make([]bool, len(asked))
		for _, s := range reply.Results {
			answered[s.Index] = true
			if err := b.Deliver(asked[s.Index], s.result()); err != nil {
				return err
			}
		}
		start := len(asked) // the unanswered events move up to those that have not been requested
		for i, index := range slices.Backward(asked) {
			if !answered[i] {
				start--
				pending[start] = index
			}
		}
		pending = pending[start:]
	}
	return nil
}

// requestStates sends one request.
func (er *entityRouter) requestStates(ctx context.Context, node uint64, b *statebatch.Batch, o batchOptions) (statesReply, error) {
	q := statesRequest{Query: b.Query, batchOptions: o, Window: b.Window}
	if b.Window.Latency != nil {
		q.Latency = b.Window.Latency()
	}
	send := peer.To(er.nodes, node)
	if b.Timeout > 0 {
		send = send.WithTimeout(replyInterval + b.Timeout)
	}
	reply, err := methodStates.Send(ctx, send, q)
	isUnknown := func(s peerState) bool { return s.Index < 0 || s.Index >= len(b.Events) }
	switch {
	case errs.CodeOf(err) == errs.UnknownOutcome: // the request writes nothing
		err = errs.New(errs.Unavailable, "a node that owns entities of kind %s did not respond; retry", b.Kind)
	case err == nil && (len(reply.Results) == 0 || slices.ContainsFunc(reply.Results, isUnknown)):
		err = errs.New(errs.Internal, "a node did not return the requested states of entity kind %s; "+
			"check that the nodes run compatible versions", b.Kind)
	}
	return reply, err
}

// servePeerStates answers the request that requestStates sends.
func (es *entityService) servePeerStates(ctx context.Context, q statesRequest) (reply statesReply, _ error) {
	if es.dispatcher == nil {
		return reply, errNoEntities()
	}
	if q.Version == nil {
		return reply, errs.New(errs.Invalid, "a request for states has no version; check that the nodes run compatible versions")
	}
	b := &statebatch.Batch{Query: q.Query, Window: q.Window}
	if q.Latency > 0 {
		b.Window.Latency = func() time.Duration { return q.Latency }
	}
	var mu sync.Mutex
	size, began := 0, time.Now()
	b.Deliver = func(i int, r statebatch.Result) error {
		s := peerStateOf(i, r)
		mu.Lock()
		defer mu.Unlock()
		size += len(s.Data) + len(s.Message)
		if size > maxReplyBytes && len(reply.Results) > 0 {
			return errReplyComplete
		}
		reply.Results = append(reply.Results, s)
		if r.Took > 0 && time.Since(began) > replyInterval {
			return errReplyComplete
		}
		return nil
	}
	q.forwarded = true
	err := es.serveBatch(ctx, b, q.batchOptions)
	if err != nil && !errors.Is(err, errReplyComplete) {
		return statesReply{}, err
	}
	reply.Window = b.Window
	return reply, nil
}
