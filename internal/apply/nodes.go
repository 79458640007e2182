package apply

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Nodes are those that work for what is declared: each has its own secrets, and its own way to other systems.
type Nodes interface {
	// For names the nodes that may have to work for a *resource.Subscription or *resource.Source. The error is invalid
	// where the declaration names none of them.
	For(body any) ([]string, error)
	// Ask has another node's Server answer a question.
	Ask(ctx context.Context, node, method string, body []byte) ([]byte, error)
}

// methodTry asks a node whether a resource would work there now.
const methodTry = "resources.try"

// outcome is what a node found: no code when it would work.
type outcome struct {
	Code    errs.Code `json:"code,omitempty"`
	Message string    `json:"message,omitempty"`
	Notes   string    `json:"notes,omitempty"` // what a person should know, one a line

	silent bool // it did not answer
}

// AnswerPeer answers another node's question.
func (s *Server) AnswerPeer(ctx context.Context, method string, body []byte) (answer []byte, handled bool, err error) {
	if method != methodTry {
		return nil, false, nil
	}
	var r resource.Resource
	if err := json.Unmarshal(body, &r); err != nil || len(r.Versions) == 0 {
		return nil, true, errs.New(errs.Unsupported, "this node cannot parse the resource: %w", err)
	}
	answer, err = json.Marshal(s.tryHere(ctx, &r, nil))
	return answer, true, err
}

func (s *Server) tryHere(ctx context.Context, r *resource.Resource, by event.Reading) (o outcome) {
	var notes []string
	err := errs.Guard(func() (err error) {
		notes, err = s.Try(ctx, r, by)
		return err
	})
	if o.Notes = strings.Join(notes, "\n"); err != nil {
		o.Code, o.Message = errs.CodeOf(err), strings.Join(strings.Fields(err.Error()), " ") // drivers write several lines
	}
	return o
}

// finding is what some nodes found.
type finding struct {
	outcome
	nodes []string // nil: all that were asked
}

func (f *finding) String() string {
	switch {
	case f.silent:
		return "node " + strings.Join(f.nodes, ", ") + " is unreachable, so the resource was not checked there"
	case len(f.nodes) == 0:
		return f.Message
	}
	return "on node " + strings.Join(f.nodes, ", ") + ": " + f.Message
}

// tryNodes asks every node that may have to work for a resource, all at once, whether it would.
func (s *Server) tryNodes(ctx context.Context, body any, r resource.Resource, by event.Reading) ([]*finding, error) {
	nodes, err := s.Nodes.For(body)
	if err != nil {
		return nil, err
	}
	r.Versions = r.Versions[len(r.Versions)-1:]
	found := make([]outcome, len(nodes))
	var asked sync.WaitGroup
	for i, node := range nodes {
		asked.Go(func() {
			if node == s.Self {
				found[i] = s.tryHere(ctx, &r, by)
				return
			}
			found[i] = s.tryThere(ctx, node, &r)
		})
	}
	asked.Wait()
	return gather(nodes, found), nil
}

// gather puts together the nodes that found the same, and leaves out those that found nothing.
func gather(nodes []string, found []outcome) (all []*finding) {
	for i, o := range found {
		if o == (outcome{}) {
			continue
		}
		same := slices.IndexFunc(all, func(f *finding) bool { return f.outcome == o })
		if same < 0 {
			same, all = len(all), append(all, &finding{outcome: o})
		}
		all[same].nodes = append(all[same].nodes, nodes[i])
	}
	if len(all) == 1 && len(all[0].nodes) == len(nodes) && !all[0].silent {
		all[0].nodes = nil
	}
	return all
}

// tryThere asks another node. One of an older version does not know the question, and is passed by.
func (s *Server) tryThere(ctx context.Context, node string, r *resource.Resource) (o outcome) {
	question, err := json.Marshal(r)
	if err != nil {
		return outcome{Code: errs.Internal, Message: err.Error()}
	}
	answer, err := s.Nodes.Ask(ctx, node, methodTry, question)
	if err == nil {
		err = json.Unmarshal(answer, &o)
	}
	if err != nil && errs.CodeOf(err) != errs.Unsupported {
		return outcome{silent: true}
	}
	return o
}
