package gateway

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// remoteNodes is a fake cluster in which another node runs all entities.
type remoteNodes struct {
	owner    uint64
	response func(node uint64, q *gestav1.ExecuteRequest) (*gestav1.ExecuteReply, error)
}

func (o *remoteNodes) EntityOwner(string, string) (bool, uint64)                    { return false, o.owner }
func (o *remoteNodes) AllowsRecreate(string) bool                                   { return false }
func (o *remoteNodes) Service(string) (string, uint64)                              { return "", 0 }
func (o *remoteNodes) Call(context.Context, uint64, string, []byte) ([]byte, error) { return nil, nil }

func (o *remoteNodes) Execute(node uint64, body []byte, _ time.Time, done func([]byte, error)) {
	q := &gestav1.ExecuteRequest{}
	if err := proto.Unmarshal(body, q); err != nil {
		panic(err)
	}
	r, err := o.response(node, q)
	response, _ := proto.Marshal(r)
	done(response, err)
}

func errorReply(code errs.Code, reason string) *gestav1.ExecuteReply {
	return &gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Error{Error: &gestav1.Error{Code: string(code), Details: map[string]string{"reason": reason}}}}
}

// send executes the named commands and returns their error codes.
func (o *remoteNodes) send(names ...string) (codes []errs.Code) {
	g := &entityRouter{admission: &admission{}, placement: o, nodes: o, clock: clock.System()}
	calls, done := make([]*entity.Call, len(names)), make(chan struct{}, len(names))
	for i, name := range names {
		calls[i] = &entity.Call{
			Request:  entity.Request{Kind: "k", Key: "a", Command: name},
			Deadline: time.Now().Add(time.Second), Done: func(*entity.Call) { done <- struct{}{} },
		}
	}
	g.dispatch(slices.Clone(calls))
	for range calls {
		<-done
	}
	for _, c := range calls {
		codes = append(codes, errs.CodeOf(c.Err))
	}
	return codes
}

// Commands that a node redirects, or that were not delivered, are resent in order to the entity's current owner.
func TestRedirectedCommandsStayInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &remoteNodes{owner: 1}
		var got []string
		o.response = func(node uint64, q *gestav1.ExecuteRequest) (*gestav1.ExecuteReply, error) {
			if node == 2 {
				got = append(got, q.GetCommand())
				return &gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Response{Response: &gestav1.ExecuteResponse{Revision: 1}}}, nil
			}
			switch q.GetCommand() {
			case "1":
				return errorReply(errs.Unavailable, entity.ReasonMoved), nil
			case "2":
				return nil, errs.New(errs.Unavailable, "it did not get there")
			}
			o.owner = 2
			return errorReply(errs.Unavailable, "draining"), nil
		}
		if codes := o.send("1", "2", "3"); fmt.Sprint(codes) != "[  ]" || fmt.Sprint(got) != "[1 2 3]" {
			t.Error(codes, got)
		}
	})
}

// Commands that may have been executed, or that a handler rejected, are not resent.
func TestRemoteOutcomesAreNotRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		times := 0
		o := &remoteNodes{owner: 1, response: func(_ uint64, q *gestav1.ExecuteRequest) (*gestav1.ExecuteReply, error) {
			times++
			switch q.GetCommand() {
			case "lost":
				return nil, errs.New(errs.UnknownOutcome, "it may have been")
			case "full":
				return nil, errs.New(errs.Busy, "too much")
			}
			// a handler's rejection that happens to use the same reason
			return errorReply(errs.Rejected, entity.ReasonMoved), nil
		}}
		if codes := o.send("lost", "full", "refused"); fmt.Sprint(codes) != "[unknown_outcome busy rejected]" || times != 3 {
			t.Error(codes, times)
		}
	})
}

// startingNodes is a fake cluster whose other nodes have not registered their peer methods yet.
type startingNodes struct{ remoteNodes }

func (*startingNodes) Call(context.Context, uint64, string, []byte) ([]byte, error) {
	return nil, errs.New(errs.Unsupported, "unknown peer method")
}

// Events must not count as checked if the node of their handler could not check them.
func TestCheckOfEventsOnStartingNodeIsRetried(t *testing.T) {
	er := &entityRouter{nodes: &startingNodes{}}
	if _, err := er.foldProposalOn(t.Context(), 2, entity.Proposal{Kind: "k"}); errs.CodeOf(err) != errs.Unavailable {
		t.Errorf("got %v, want unavailable", err)
	}
}
