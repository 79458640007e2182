package gateway

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

const (
	// disclosureTimeout limits the reads that check whether quoted data still exists. Unchecked details are withheld.
	disclosureTimeout = 5 * time.Second
	// erasureMargin covers the clock difference between nodes, and the time for which a subscription delivers a
	// buffered event without checking that it still exists.
	erasureMargin = 2 * time.Second
)

// disclose resolves the marked details in the response and error of an admin API call. A detail is shown only if the
// caller may read the data that it quotes, and that data has not been erased.
func (g *Gateway) disclose(ctx context.Context, caller Caller, response proto.Message, err error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), disclosureTimeout) // a wait fails at its deadline
	defer cancel()
	d := disclosure{gateway: g, caller: caller}
	show := func(s sensitive.Subject) bool { return d.mayRead(&s) && d.exists(ctx, &s) }
	for _, text := range messagesOf(response) {
		*text = sensitive.Resolve(*text, show)
	}
	if err == nil {
		return nil
	}
	e := errs.As(err)
	if message := sensitive.Resolve(e.Message, show); message != e.Message {
		return &errs.Error{Code: e.Code, Message: message, Details: e.Details}
	}
	return err
}

// messagesOf returns the fields of a response that can contain marked details.
func messagesOf(response proto.Message) (all []*string) {
	addViolations := func(violations []*gestav1.SchemaMisfit) {
		for _, v := range violations {
			all = append(all, &v.Field)
		}
	}
	switch r := response.(type) {
	case *gestav1.ListProblemsResponse:
		for _, p := range r.GetProblems() {
			all = append(all, &p.Cause, &p.Remedy)
		}
	case *gestav1.ListSubscriptionsResponse:
		for _, l := range r.GetLanes() {
			all = append(all, &l.Reason, &l.LastError, &l.LastUnanswered)
			for _, h := range l.GetHeld() {
				all = append(all, &h.Reason)
			}
		}
	case *gestav1.ListConstraintsResponse:
		for _, c := range r.GetConstraints() {
			all = append(all, &c.Reason)
		}
	case *gestav1.StartBuildResponse:
		all = append(all, &r.WaitingFor)
		for i := range r.Warnings {
			all = append(all, &r.Warnings[i])
		}
	case *gestav1.ListSourcesResponse:
		for _, s := range r.GetSources() {
			all = append(all, &s.Reason, &s.LastError)
			for i := range s.Warnings {
				all = append(all, &s.Warnings[i])
			}
		}
	case *gestav1.VerifySubscriptionResponse:
		for _, t := range r.GetTables() {
			all = append(all, &t.Reason)
		}
	case *gestav1.ListSchemasResponse:
		for _, s := range r.GetSchemas() {
			addViolations(s.GetMisfits())
		}
	case *gestav1.CheckSchemaResponse:
		addViolations(r.GetMisfits())
	}
	return all
}

// disclosure decides which details one response may contain.
type disclosure struct {
	gateway *Gateway
	caller  Caller
	// erased caches the time of each shard's latest erasure, in Unix nanoseconds.
	erased map[uint32]int64
}

// mayRead reports whether the caller may read all of a subject's topics. A rule matches the text of a pattern only if
// it matches every topic that the pattern does.
func (d *disclosure) mayRead(s *sensitive.Subject) bool {
	denied := func(topic string) bool { return !d.gateway.Sees(d.caller, authz.Read, []byte(topic)) }
	if len(s.Topics) == 0 {
		return !denied("*")
	}
	return !slices.ContainsFunc(s.Topics, denied)
}

// exists reports whether a subject's data is known not to have been erased.
func (d *disclosure) exists(ctx context.Context, s *sensitive.Subject) bool {
	log := d.gateway.readService.log
	if s.Revision > 0 && len(s.Topics) == 1 {
		e, err := logscan.First(ctx, log.Read, event.ReadSpec{
			Scope: event.ScopeStream, Topic: []byte(s.Topics[0]), Key: []byte(s.Key),
			From: event.Point{Kind: event.Number, Number: s.Revision}, Stale: true,
		})
		return err == nil && e != nil && e.Revision == s.Revision
	}
	if s.Read.IsZero() {
		return true
	}
	for _, shard := range log.Shards() {
		if at, err := d.latestErasure(ctx, shard); err != nil || at >= s.Read.Add(-erasureMargin).UnixNano() {
			return false
		}
	}
	return true
}

// latestErasure returns when a shard last recorded an erasure or its progress, in Unix nanoseconds, or 0 if it never
// has.
func (d *disclosure) latestErasure(ctx context.Context, shard uint32) (int64, error) {
	if at, known := d.erased[shard]; known {
		return at, nil
	}
	log, err := d.gateway.readService.log.Shard(shard)
	if err != nil {
		return 0, err
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Erasures), Stale: true}
	e, err := logscan.Newest(ctx, log.Read, spec)
	if err != nil {
		return 0, err
	}
	var at int64
	if e != nil {
		at = e.Recorded
	}
	if d.erased == nil {
		d.erased = map[uint32]int64{}
	}
	d.erased[shard] = at
	return at, nil
}
