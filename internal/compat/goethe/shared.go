package goethe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// The instances of a shared consumer are the members of a consumer group. A group delivers one event of a stream at a
// time, and a Goethe topic is a single stream. The group therefore reads a derived topic that has a ticket for each
// event, in a stream of its own. A ticket contains no payload, so retention and erasure concern only the Goethe topic.

// ticket identifies an event of a Goethe topic.
type ticket struct {
	Offset   uint64 `json:"offset"`
	Revision uint64 `json:"revision"`
}

func parseTicket(data []byte) (k ticket, err error) {
	if json.Unmarshal(data, &k) != nil || k.Revision == 0 {
		return k, errs.New(errs.Internal, "the topic of a shared consumer has an event that does not refer to a Goethe event; see `gesta sources list`")
	}
	return k, nil
}

// The definitions of a shared consumer's resources. Their arguments are the group's name, the Gesta topic, the filter
// that selects the stream, and the starting position. An unacknowledged event is offered again almost immediately.
// Tickets expire, but the subscription's hold keeps those that it has not delivered.
var groupResources = [...]struct{ kind, text string }{
	{resource.KindTopic, `{kind: topic, name: %[1]q, keep: {age: 1d}}`},
	{resource.KindSource, `{kind: source, name: %[1]q, topic: %[1]q, from: %[4]q, events: {topic: %[2]q, schema: stored, where: %[3]q, ` +
		`key: string(revision), type: GoetheTicket, data: '{"offset": offset, "revision": revision}'}}`},
	{resource.KindSubscription, `{kind: subscription, name: %[1]q, topic: %[1]q, from: start, hold: 3650d, retry: {attempts: 1000, every: 100ms}}`},
}

// sharedSession is a Consume stream of a shared consumer.
type sharedSession struct {
	*session
	name    string // see groupOf
	groups  gestav1.SubscriptionsClient
	movedAt time.Time // when the cursor was last moved
}

// runShared sends the events that no other instance of the consumer has taken. id matters only for the consumer's first
// stream, because clients reconnect with the ID of their own last event.
func (t *session) runShared(ctx context.Context, id string) error {
	s := &sharedSession{session: t, name: groupOf(t.consumer, t.topic), groups: gestav1.NewSubscriptionsClient(t.Gateway().AdminConn(internalCaller()))}
	defer s.moveCursor(ctx)
	for {
		d, err := s.take(ctx)
		if errs.CodeOf(err) == errs.NotFound {
			err = withRetry(ctx, func() error { return s.createGroup(ctx, id) })
		} else if err == nil {
			err = s.process(ctx, d)
		}
		if err != nil {
			return err
		}
		if time.Since(s.movedAt) >= saveInterval {
			s.moveCursor(ctx)
		}
	}
}

// take leases a ticket. It returns NotFound if the group does not exist.
func (s *sharedSession) take(ctx context.Context) (*gestav1.Delivery, error) {
	topic, _ := streamOf(s.topic)
	if err := s.Gateway().Allow(s.caller, authz.Read, []byte(topic)); err != nil {
		return nil, err
	}
	timeout, done := s.beginWait(ctx)
	defer done()
	r, err := s.groups.Pull(ctx, &gestav1.PullRequest{Name: s.name, Wait: durationpb.New(timeout)})
	if err != nil {
		return nil, err
	}
	if len(r.GetDeliveries()) == 0 {
		return nil, errEndOfTopic
	}
	return r.GetDeliveries()[0], nil
}

// process delivers a ticket's event, and returns the ticket to the group unless the client acknowledges the event.
func (s *sharedSession) process(ctx context.Context, d *gestav1.Delivery) error {
	done, err := s.redeem(ctx, d.GetEvent().GetEvent().GetData())
	verdict := &gestav1.Verdict{Attempt: d.GetAttempt()}
	if !done {
		// A delay attributes the failure to this ticket, so that the group does not back off.
		verdict.Retry, verdict.After, verdict.Reason = true, durationpb.New(time.Millisecond), "the instance did not acknowledge the event"
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	// If the verdict is lost, the lease expires and the event is delivered again.
	_, _ = s.groups.Settle(ctx, &gestav1.SettleRequest{Name: s.name, Verdicts: []*gestav1.Verdict{verdict}})
	return err
}

// redeem delivers a ticket's event. It reports whether the event was acknowledged or no longer exists.
func (s *sharedSession) redeem(ctx context.Context, data []byte) (done bool, err error) {
	k, err := parseTicket(data)
	if err != nil {
		return false, err
	}
	s.seek(event.Point{Kind: event.Number, Number: k.Revision}, 1)
	e, err := s.feed.next(ctx, minWait)
	if errors.Is(err, errEndOfTopic) || errs.CodeOf(err) == errs.Trimmed || err == nil && e.at.Offset != k.Offset {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	acked, err := s.deliver(ctx, e, s.last.Offset == 0)
	return acked == k.Offset, err
}

// createGroup creates the consumer's missing resources, starting at the event that an ordinary consumer would receive.
// If there is no such event yet, it creates nothing and returns errEndOfTopic.
func (s *sharedSession) createGroup(ctx context.Context, id string) error {
	from, err := s.startPoint(ctx, id)
	if err != nil {
		return err
	}
	s.seek(from, 1)
	timeout, done := s.beginWait(ctx)
	first, err := s.feed.next(ctx, timeout)
	if done(); err != nil {
		return err
	}
	first.at.Offset--
	resources := gestav1.NewResourcesClient(s.Gateway().AdminConn(internalCaller()))
	existing, err := resources.ListResources(ctx, &gestav1.ListResourcesRequest{})
	if err != nil {
		return err
	}
	topic, key := streamOf(s.topic)
	q := &gestav1.ApplyResourcesRequest{Expect: &existing.Change}
	for _, r := range groupResources {
		if !slices.ContainsFunc(existing.GetResources(), func(e *gestav1.Resource) bool { return e.GetKind() == r.kind && e.GetName() == s.name }) {
			text := fmt.Appendf(nil, r.text, s.name, topic, "key == "+strconv.Quote(key), "pos:"+first.at.String())
			q.Files = append(q.Files, &gestav1.ResourceFile{Name: r.kind, Text: text})
		}
	}
	if len(q.Files) == 0 {
		return nil
	}
	if _, err = resources.ApplyResources(ctx, q); errs.CodeOf(err) == errs.Conflict {
		return errs.New(errs.Busy, "cannot create shared consumer %s: %w", s.name, err) // probably another instance did
	}
	return err
}

// moveCursor moves the consumer's cursor to the newest event up to which all are acknowledged. The cursor determines the
// lag metric, and where the consumer continues if it is no longer shared. A failure only leaves it behind.
func (s *sharedSession) moveCursor(ctx context.Context) {
	if s.last.Offset == 0 {
		return
	}
	s.movedAt = time.Now()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	list, err := s.groups.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: s.name})
	if err != nil || len(list.GetLanes()) != 1 || len(list.GetLanes()[0].GetHeld()) > 0 { // a checkpoint passes held tickets
		return
	}
	at, err := position.Parse(list.GetLanes()[0].GetPosition())
	if err != nil {
		return
	}
	tickets := feed{gateway: s.Gateway(), caller: internalCaller(), spec: event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(s.name), From: after(at), Backwards: true, Limit: 1,
	}}
	defer tickets.release()
	if e, err := tickets.read(ctx, minWait); err == nil {
		if k, err := parseTicket(e.data); err == nil {
			s.ack(k.Offset)
		}
	}
}
