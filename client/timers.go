package client

import (
	"context"
	"encoding/json"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// TimerQuery selects pending timers. It must set Key or DueWithin.
type TimerQuery struct {
	// Kind selects the timers that entities of this kind have set, and Key those of one such entity.
	Kind, Key string
	// DueWithin selects the timers that are due within this time, including overdue ones. Nil means any due time.
	DueWithin *time.Duration
	// Limit is the maximum number of timers. Zero means the server's default page size.
	Limit uint32
}

// TimerList is the result of [Client.Timers].
type TimerList struct {
	// Timers is ordered by due time. Truncated is true if more timers match than the limit allows.
	Timers    []PendingTimer `json:"timers"`
	Truncated bool           `json:"truncated"`
	// Now is the current time by the clock that fires timers.
	Now time.Time `json:"now"`
	// Paused is the reason why timers are paused, or empty if they are running.
	Paused string `json:"paused"`
}

// PendingTimer is a timer that has neither fired nor been canceled.
type PendingTimer struct {
	// Kind and Key identify the entity that set the timer.
	Kind    string        `json:"kind"`
	Key     string        `json:"key"`
	Name    string        `json:"name"`
	Due     time.Time     `json:"due"`
	Created time.Time     `json:"created"`
	Command ActionCommand `json:"command"`
}

// ActionCommand is the command of a pending timer or an undelivered action.
type ActionCommand struct {
	// Kind and Key identify the entity that receives the command.
	Kind string `json:"kind"`
	Key  string `json:"key"`
	Name string `json:"name"`
	// ContentType is the media type of the payload; empty means JSON. A JSON payload is in Payload, and any other in
	// PayloadBytes.
	ContentType  string          `json:"content_type"`
	Payload      json.RawMessage `json:"payload,omitempty"`
	PayloadBytes []byte          `json:"payload_bytes,omitempty"`
	// OnFailure is the command that the sender receives if this one is rejected or abandoned. It may be empty.
	OnFailure string `json:"on_failure"`
}

func actionCommandOf(m *gestav1.ActionCommand) ActionCommand {
	return ActionCommand{
		Kind: m.GetKind(), Key: m.GetKey(), Name: m.GetName(), ContentType: m.GetContentType(), Payload: m.GetPayloadJson(),
		PayloadBytes: m.GetPayloadBytes(), OnFailure: m.GetOnFailure(),
	}
}

// Timers returns the pending timers of the kinds that the caller may read. Errors: CodeInvalid, CodeForbidden.
func (c *Client) Timers(ctx context.Context, q TimerQuery) (TimerList, error) {
	request := &gestav1.ListTimersRequest{Kind: q.Kind, Key: q.Key, Limit: q.Limit}
	if q.DueWithin != nil {
		request.DueWithin = durationpb.New(*q.DueWithin)
	}
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListTimersResponse, error) {
		return gestav1.NewActionsClient(conn).ListTimers(ctx, request)
	})
	if err != nil {
		return TimerList{}, err
	}
	list := TimerList{Truncated: m.GetTruncated(), Now: timeOf(m.GetNow()), Paused: m.GetPaused()}
	for _, t := range m.GetTimers() {
		list.Timers = append(list.Timers, PendingTimer{
			Kind: t.GetKind(), Key: t.GetKey(), Name: t.GetName(), Due: timeOf(t.GetDue()), Created: timeOf(t.GetCreated()),
			Command: actionCommandOf(t.GetCommand()),
		})
	}
	return list, nil
}

// FireTimer fires an entity's pending timer immediately, even if timers are paused. Errors: CodeNotFound,
// CodeUnknownOutcome.
func (c *Client) FireTimer(ctx context.Context, kind, key, name string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.FireTimerResponse, error) {
		return gestav1.NewActionsClient(conn).FireTimer(ctx, &gestav1.FireTimerRequest{Kind: kind, Key: key, Name: name})
	})
	return err
}

// CancelTimer cancels an entity's pending timer without notifying the entity. Errors: CodeNotFound,
// CodeUnknownOutcome.
func (c *Client) CancelTimer(ctx context.Context, kind, key, name string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.CancelTimerResponse, error) {
		return gestav1.NewActionsClient(conn).CancelTimer(ctx, &gestav1.CancelTimerRequest{Kind: kind, Key: key, Name: name})
	})
	return err
}

// TimerFilter selects pending timers for [Client.CancelTimers]. Kind is required. Other empty fields match every timer.
type TimerFilter struct {
	// Kind selects the timers that entities of this kind have set, and Key those of one such entity.
	Kind, Key string
	// Name selects timers by their name, and Command by the command that they send.
	Name, Command string
	// DueWithin selects the timers that are due within this time, including overdue ones.
	DueWithin *time.Duration
}

// CancelTimers cancels all pending timers that match a filter, without notifying their entities, and returns their
// number. With dryRun, it only counts them. It is not atomic, and can be repeated after an error. Errors: CodeInvalid,
// CodeForbidden, CodeUnknownOutcome.
func (c *Client) CancelTimers(ctx context.Context, f TimerFilter, dryRun bool) (canceled uint64, err error) {
	request := &gestav1.CancelTimersRequest{Kind: f.Kind, Key: f.Key, Name: f.Name, Command: f.Command, DryRun: dryRun}
	if f.DueWithin != nil {
		request.DueWithin = durationpb.New(*f.DueWithin)
	}
	for {
		m, err := longWrite(ctx, c, func(ctx context.Context, conn Conn) (*gestav1.CancelTimersResponse, error) {
			return gestav1.NewActionsClient(conn).CancelTimers(ctx, request)
		})
		if canceled += m.GetCanceled(); err != nil || !m.GetTruncated() {
			return canceled, err
		}
	}
}

// longWrite makes a call that writes many events, and waits for at least a minute unless ctx has a deadline.
func longWrite[M any](ctx context.Context, c *Client, call func(context.Context, Conn) (M, error)) (M, error) {
	ctx, cancel := timeout(ctx, max(c.opts.Timeout, time.Minute))
	defer cancel()
	return unary(ctx, c, writeCall, call)
}

// PauseTimers stops all timers of the cluster from firing until [Client.ResumeTimers] is called.
func (c *Client) PauseTimers(ctx context.Context) error { return c.pauseTimers(ctx, true) }

// ResumeTimers ends a pause of the timers, whatever its cause. Overdue timers then fire.
func (c *Client) ResumeTimers(ctx context.Context) error { return c.pauseTimers(ctx, false) }

func (c *Client) pauseTimers(ctx context.Context, paused bool) error {
	_, err := unary(ctx, c, idempotentCall, func(ctx context.Context, conn Conn) (*gestav1.PauseTimersResponse, error) {
		return gestav1.NewActionsClient(conn).PauseTimers(ctx, &gestav1.PauseTimersRequest{Paused: paused})
	})
	return err
}

// AdvanceTime moves the test clock of a development cluster forward and returns its new time. It waits until the timers
// that became due have fired and their commands have been decided, for at least a minute unless ctx has a deadline.
// Errors: CodeUnsupported if the server has no test clock, CodeInvalid, CodeUnknownOutcome.
func (c *Client) AdvanceTime(ctx context.Context, d time.Duration) (time.Time, error) {
	m, err := longWrite(ctx, c, func(ctx context.Context, conn Conn) (*gestav1.AdvanceTimeResponse, error) {
		return gestav1.NewActionsClient(conn).AdvanceTime(ctx, &gestav1.AdvanceTimeRequest{Duration: durationpb.New(d)})
	})
	return timeOf(m.GetNow()), err
}

// ActionQuery selects undelivered actions. The zero value selects those of all senders.
type ActionQuery struct {
	// Kind selects the actions that entities of this kind have sent, and Key those of one such entity.
	Kind, Key string
	// Limit is the maximum number of actions. Zero means the server's default page size.
	Limit uint32
}

// ActionList is the result of [Client.PendingActions].
type ActionList struct {
	// Actions is ordered oldest first. Truncated is true if more actions match than the limit allows.
	Actions   []PendingAction `json:"actions"`
	Truncated bool            `json:"truncated"`
}

// PendingAction is a command that an entity has sent and that has no outcome yet.
type PendingAction struct {
	ID string `json:"id"`
	// Kind and Key identify the entity that sent the command.
	Kind    string        `json:"kind"`
	Key     string        `json:"key"`
	Created time.Time     `json:"created"`
	Command ActionCommand `json:"command"`
	// State is pending, retrying, parked, or blocked (behind a failing action from the same sender to the same target).
	State string `json:"state"`
	// Attempts is the number of failed attempts, and Reason describes the last failure.
	Attempts uint32 `json:"attempts"`
	Reason   string `json:"reason"`
}

// PendingActions returns the undelivered actions of the kinds that the caller may read. Errors: CodeInvalid,
// CodeForbidden.
func (c *Client) PendingActions(ctx context.Context, q ActionQuery) (ActionList, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListActionsResponse, error) {
		return gestav1.NewActionsClient(conn).ListActions(ctx, &gestav1.ListActionsRequest{Kind: q.Kind, Key: q.Key, Limit: q.Limit})
	})
	if err != nil {
		return ActionList{}, err
	}
	list := ActionList{Truncated: m.GetTruncated()}
	for _, a := range m.GetActions() {
		list.Actions = append(list.Actions, PendingAction{
			ID: a.GetId(), Kind: a.GetKind(), Key: a.GetKey(), Created: timeOf(a.GetCreated()), Command: actionCommandOf(a.GetCommand()),
			State: a.GetState(), Attempts: a.GetAttempts(), Reason: a.GetReason(),
		})
	}
	return list, nil
}

// AbandonAction gives up on an undelivered action of the entity kind/key. The entity receives the action's on_failure
// command, if it has one. Errors: CodeNotFound if the action already has an outcome, CodeConflict if an earlier action
// to the same target has none, CodeUnknownOutcome.
func (c *Client) AbandonAction(ctx context.Context, kind, key, id string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.AbandonActionResponse, error) {
		return gestav1.NewActionsClient(conn).AbandonAction(ctx, &gestav1.AbandonActionRequest{Kind: kind, Key: key, Id: id})
	})
	return err
}

// ActionFilter selects undelivered actions for [Client.AbandonActions]. Kind is required. Other empty fields match every
// action.
type ActionFilter struct {
	// Kind selects the actions that entities of this kind have sent, and Key those of one such entity.
	Kind, Key string
	// TargetKind selects the actions to entities of this kind, and Command those that send this command.
	TargetKind, Command string
	// Parked selects only parked actions. Those that they block are then delivered.
	Parked bool
}

// AbandonedActions is the result of [Client.AbandonActions].
type AbandonedActions struct {
	Abandoned uint64 `json:"abandoned"`
	// Skipped is the number of matching actions that remain, because an earlier action from the same sender to the same
	// target does not match and has no outcome yet.
	Skipped uint64 `json:"skipped"`
}

// AbandonActions abandons all undelivered actions that match a filter, as [Client.AbandonAction] does. With dryRun,
// it only counts them. It is not atomic, and can be repeated after an error. Errors: CodeInvalid, CodeForbidden,
// CodeConflict if later actions stay blocked, CodeUnknownOutcome.
func (c *Client) AbandonActions(ctx context.Context, f ActionFilter, dryRun bool) (AbandonedActions, error) {
	request := &gestav1.AbandonActionsRequest{Kind: f.Kind, Key: f.Key, TargetKind: f.TargetKind, Command: f.Command, Parked: f.Parked, DryRun: dryRun}
	var total AbandonedActions
	for {
		m, err := longWrite(ctx, c, func(ctx context.Context, conn Conn) (*gestav1.AbandonActionsResponse, error) {
			return gestav1.NewActionsClient(conn).AbandonActions(ctx, request)
		})
		if total = (AbandonedActions{total.Abandoned + m.GetAbandoned(), m.GetSkipped()}); err != nil || !m.GetTruncated() {
			return total, err
		}
	}
}
