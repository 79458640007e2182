package webhook

import (
	"context"
	"iter"
	"log/slog"
	"net/http"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// Candidate computes states with a webhook that is not attached, for a rehearsal. It is safe for concurrent use.
type Candidate struct {
	config Config
	client *http.Client
}

// NewCandidate returns a Candidate, which the caller must close.
func NewCandidate(c Config) *Candidate { return &Candidate{config: c, client: newClient(&c)} }

// Close closes the connections to the webhook.
func (c *Candidate) Close() { c.client.CloseIdleConnections() }

// Fold sends the parts of a task that requests a state, in the same requests as a node would. It returns an error if
// parts yields one, or if the webhook does not respond.
func (c *Candidate) Fold(ctx context.Context, parts iter.Seq2[*gestav1.Task, error]) (*gestav1.Result, error) {
	h := &hook{
		config: c.config, client: c.client, ctx: ctx, log: slog.New(slog.DiscardHandler), pending: map[uint64]*pendingTask{},
	}
	var last *entity.Task
	var collected *pendingTask
	for part, err := range parts {
		if err != nil {
			return nil, err
		}
		last, err = decodeTask(part)
		if err != nil {
			return nil, err
		}
		collected = h.collect(last)
		h.foldExcess(collected)
		if collected.err != nil {
			last.WantState = true // makes decide return the failure
			break
		}
	}
	r := h.decide(collected, last)
	switch {
	case r.Away || r.Lost:
		return nil, errs.New(errs.Unavailable, "%s; check the candidate at %s", r.Failure, endpoint(c.config.URL))
	case r.Failed:
		return &gestav1.Result{Failure: &gestav1.Failure{Message: r.Failure}}, nil
	}
	return &gestav1.Result{State: entity.StateMessage(r.State, last.Revision)}, nil
}
