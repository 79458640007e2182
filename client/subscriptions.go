package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// SubscriptionLane is the status of one lane of a subscription. A lane delivers all or some of the streams of a shard.
type SubscriptionLane struct {
	Subscription string `json:"subscription"`
	Shard        uint32 `json:"shard"`
	Lane         uint32 `json:"lane"`
	// State is running, retrying, stopped, paused or starting. Reason explains why the lane is stalled and how to fix
	// it.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Position is the checkpoint. All events up to it have been handled, except those in Held.
	Position string `json:"position"`
	Offset   uint64 `json:"offset"`
	// NewestHandled is the offset of the newest handled event, or 0 if there is none.
	NewestHandled uint64 `json:"newest_handled"`
	// Head is the offset of the shard's newest event, and Lag is the number of unhandled events up to it.
	Head uint64 `json:"head"`
	Lag  uint64 `json:"lag"`
	// LagUnknown is set if Lag could not be determined, for example because no node runs the lane.
	LagUnknown bool `json:"lag_unknown,omitempty"`
	// WaitingSince is the recorded time of the oldest waiting event, or zero if there is none.
	WaitingSince time.Time `json:"waiting_since,omitzero"`
	// Counters since the last leader change. Unanswered counts events for which the filter expression could not be
	// evaluated.
	Delivered  uint64 `json:"delivered"`
	Failures   uint64 `json:"failures"`
	Skipped    uint64 `json:"skipped"`
	Unanswered uint64 `json:"unanswered"`
	// UnansweredTypes lists up to ten types of those events. LastUnanswered identifies the last one and gives the
	// reason.
	UnansweredTypes []string `json:"unanswered_types,omitempty"`
	LastUnanswered  string   `json:"last_unanswered,omitempty"`
	// Rate is the number of events delivered per second, averaged over the last few seconds.
	Rate float64 `json:"rate"`
	// LastError is the most recent error, as reported by the sink.
	LastError string `json:"last_error,omitempty"`
	// PolicyHeld is true while the on_error policy is suspended, so that failures are retried indefinitely.
	PolicyHeld bool         `json:"policy_held,omitempty"`
	Held       []HeldStream `json:"held,omitempty"`
}

// HeldStream is a stream or a single event that is held back while other streams continue.
type HeldStream struct {
	Topic string `json:"topic"`
	Key   string `json:"key"`
	// Revision is the revision of the held event. If Alone is true, later events of the stream are still delivered.
	Revision uint64 `json:"revision"`
	Alone    bool   `json:"alone,omitempty"`
	// Parked is true if delivery is not retried until the event is replayed or skipped.
	Parked bool      `json:"parked"`
	Tries  uint32    `json:"tries"`
	Since  time.Time `json:"since,omitzero"`
	Next   time.Time `json:"next,omitzero"`
	Reason string    `json:"reason,omitempty"`
}

// SubscriptionLanes returns the status of all lanes of the named subscription, or of all subscriptions if name is
// empty. Errors: CodeNotFound.
func (c *Client) SubscriptionLanes(ctx context.Context, name string) ([]SubscriptionLane, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListSubscriptionsResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: name})
	})
	if err != nil {
		return nil, err
	}
	lanes := make([]SubscriptionLane, len(m.GetLanes()))
	for i, l := range m.GetLanes() {
		lanes[i] = laneOf(l)
	}
	return lanes, nil
}

func laneOf(l *gestav1.SubscriptionLane) SubscriptionLane {
	lane := SubscriptionLane{
		Subscription: l.GetSubscription(), Shard: l.GetShard(), Lane: l.GetLane(), State: l.GetState(), Reason: l.GetReason(),
		Position: l.GetPosition(), Offset: l.GetOffset(), Head: l.GetHead(), Lag: l.GetLag(), LagUnknown: l.GetLagUnknown(), WaitingSince: timeOf(l.GetWaitingSince()),
		Delivered: l.GetDelivered(), Failures: l.GetFailures(), Skipped: l.GetSkipped(), Unanswered: l.GetUnanswered(),
		UnansweredTypes: l.GetUnansweredTypes(), LastUnanswered: l.GetLastUnanswered(), Rate: l.GetRate(), LastError: l.GetLastError(),
		PolicyHeld: l.GetPolicyHeld(), NewestHandled: l.GetNewestHandled(),
	}
	for _, h := range l.GetHeld() {
		lane.Held = append(lane.Held, HeldStream{
			Topic: h.GetTopic(), Key: h.GetKey(), Revision: h.GetRevision(), Alone: h.GetAlone(), Parked: h.GetParked(),
			Tries: h.GetTries(), Since: timeOf(h.GetSince()), Next: timeOf(h.GetNext()), Reason: h.GetReason(),
		})
	}
	return lane
}

// PauseSubscription pauses delivery until the subscription is resumed. Errors: CodeNotFound.
func (c *Client) PauseSubscription(ctx context.Context, name string) error {
	return c.pause(ctx, &gestav1.PauseSubscriptionRequest{Name: name, Paused: true})
}

// ResumeSubscription resumes all lanes of a paused or stopped subscription. Errors: CodeNotFound.
func (c *Client) ResumeSubscription(ctx context.Context, name string) error {
	return c.pause(ctx, &gestav1.PauseSubscriptionRequest{Name: name})
}

// PauseLane pauses one lane of a subscription until it is resumed. Errors: CodeNotFound, CodeInvalid.
func (c *Client) PauseLane(ctx context.Context, name string, lane uint32) error {
	return c.pause(ctx, &gestav1.PauseSubscriptionRequest{Name: name, Paused: true, Lane: &lane})
}

// ResumeLane resumes one lane. If the whole subscription was paused, the other lanes stay paused. Errors: CodeNotFound,
// CodeInvalid.
func (c *Client) ResumeLane(ctx context.Context, name string, lane uint32) error {
	return c.pause(ctx, &gestav1.PauseSubscriptionRequest{Name: name, Lane: &lane})
}

// PauseWithoutPolicy pauses a subscription and suspends its on_error policy. Once it is resumed, failures are retried
// indefinitely, until ResumeWithPolicy is called. Errors: CodeNotFound.
func (c *Client) PauseWithoutPolicy(ctx context.Context, name string) error {
	withPolicy := false
	return c.pause(ctx, &gestav1.PauseSubscriptionRequest{Name: name, Paused: true, WithPolicy: &withPolicy})
}

// ResumeWithoutPolicy is like ResumeSubscription, and suspends the on_error policy until ResumeWithPolicy is called.
// For a subscription with disabled: true, it takes effect once that setting is removed. Errors: CodeNotFound.
func (c *Client) ResumeWithoutPolicy(ctx context.Context, name string) error {
	withPolicy := false
	return c.pause(ctx, &gestav1.PauseSubscriptionRequest{Name: name, WithPolicy: &withPolicy})
}

// ResumeWithPolicy is like ResumeSubscription, and restores the on_error policy. Errors: CodeNotFound.
func (c *Client) ResumeWithPolicy(ctx context.Context, name string) error {
	withPolicy := true
	return c.pause(ctx, &gestav1.PauseSubscriptionRequest{Name: name, WithPolicy: &withPolicy})
}

// ResumeFromFork is like ResumeSubscription, and also continues the lanes in the state "ahead" from the point at which a
// recovery or restore forked the log. The sink keeps the data of the lost events. Errors: CodeNotFound, CodeInvalid if
// that data would conflict with new events.
func (c *Client) ResumeFromFork(ctx context.Context, name string) error {
	return c.pause(ctx, &gestav1.PauseSubscriptionRequest{Name: name, FromFork: true})
}

func (c *Client) pause(ctx context.Context, q *gestav1.PauseSubscriptionRequest) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.PauseSubscriptionResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).PauseSubscription(ctx, q)
	})
	return err
}

// SubscriptionRestart describes where to restart a subscription.
type SubscriptionRestart struct {
	// From is a starting point, as in [ReadOptions.From]. The default is the start.
	From string
	// Shard restricts the restart to one shard. nil selects all shards.
	Shard *uint32
	// DryRun counts the events without changing anything.
	DryRun bool
	// Emptied asserts that the subscription is paused, and that the tables written by its custom statements have been
	// emptied since.
	Emptied bool
	// Lane restricts the restart to one lane of every shard. nil selects all lanes.
	Lane *uint32
}

// RestartSubscription moves a subscription to a starting point, so that events are delivered again from there. It
// returns an upper bound on their number. Errors: CodeNotFound, CodeInvalid, CodeUnknownOutcome.
func (c *Client) RestartSubscription(ctx context.Context, name string, r SubscriptionRestart) (events uint64, err error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.RestartSubscriptionResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).RestartSubscription(ctx, &gestav1.RestartSubscriptionRequest{
			Name: name, Shard: r.Shard, From: r.From, DryRun: r.DryRun, Emptied: r.Emptied, Lane: r.Lane,
		})
	})
	return m.GetEvents(), err
}

// SubscriptionRebuild describes the rebuild of a table.
type SubscriptionRebuild struct {
	// Name is the temporary subscription that fills the new table. Its lanes report the progress. It is deleted once
	// the live table has the result.
	Name string `json:"rebuild"`
	// Events is an upper bound on the number of events to deliver.
	Events uint64 `json:"events"`
	// Notes lists the things that the rebuild does not handle automatically.
	Notes []string `json:"notes,omitempty"`
}

// RebuildSubscription rebuilds a subscription's table in a separate table, and then atomically publishes the result in
// the live one. It returns once the rebuild has started. With dryRun, it only describes the rebuild. Errors:
// CodeNotFound, CodeInvalid (also if events have expired), CodeUnavailable.
func (c *Client) RebuildSubscription(ctx context.Context, name string, dryRun bool) (SubscriptionRebuild, error) {
	return c.rebuild(ctx, &gestav1.RebuildSubscriptionRequest{Name: name, DryRun: dryRun})
}

// ForceRebuildSubscription is like [Client.RebuildSubscription], but rebuilds the table even if events have expired. The
// data that those events produced is lost.
func (c *Client) ForceRebuildSubscription(ctx context.Context, name string) (SubscriptionRebuild, error) {
	return c.rebuild(ctx, &gestav1.RebuildSubscriptionRequest{Name: name, AcceptLoss: true})
}

// CancelRebuild cancels a rebuild and leaves the live table unchanged. Errors: CodeNotFound, CodeUnavailable.
func (c *Client) CancelRebuild(ctx context.Context, name string) error {
	_, err := c.rebuild(ctx, &gestav1.RebuildSubscriptionRequest{Name: name, Cancel: true})
	return err
}

func (c *Client) rebuild(ctx context.Context, q *gestav1.RebuildSubscriptionRequest) (SubscriptionRebuild, error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.RebuildSubscriptionResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).RebuildSubscription(ctx, q)
	})
	return SubscriptionRebuild{Name: m.GetRebuild(), Events: m.GetEvents(), Notes: m.GetNotes()}, err
}

// ReplaySubscription immediately retries the held events of a stream, or of all streams if topic is empty. Errors:
// CodeNotFound, CodeUnknownOutcome.
func (c *Client) ReplaySubscription(ctx context.Context, name, topic, key string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.ReplaySubscriptionResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).ReplaySubscription(ctx, &gestav1.ReplaySubscriptionRequest{Name: name, Topic: topic, Key: key})
	})
	return err
}

// SkipEvent skips one failing event of a stream. Errors: CodeNotFound, CodeConflict, CodeUnknownOutcome.
func (c *Client) SkipEvent(ctx context.Context, name, topic, key string, revision uint64) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.SkipEventResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).SkipEvent(ctx, &gestav1.SkipEventRequest{Name: name, Topic: topic, Key: key, Revision: revision})
	})
	return err
}

// SkipFailing skips the event that is currently failing in a lane. Errors: CodeNotFound if there is none, CodeInvalid,
// CodeUnknownOutcome.
func (c *Client) SkipFailing(ctx context.Context, name string, lane uint32) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.SkipEventResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).SkipEvent(ctx, &gestav1.SkipEventRequest{Name: name, Lane: &lane})
	})
	return err
}

// WaitForSubscription waits until all events up to position have been delivered or filtered out. An empty position
// means the end of the log. Errors: CodeNotFound, CodeRejected if an event before the position is parked,
// CodeUnavailable. To read your own write, use [Client.WaitForWrite].
func (c *Client) WaitForSubscription(ctx context.Context, name, position string) error {
	return c.WaitForWrite(ctx, name, position)
}
