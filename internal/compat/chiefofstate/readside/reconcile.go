package readside

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// callerName is the internal caller that applies the read side subscriptions.
	callerName = "chief-of-state"
	// applyRetryInterval is the delay between attempts to apply the resources.
	applyRetryInterval = 200 * time.Millisecond
	// policyRetryInterval is the delay between delivery attempts under a failure policy, and defaultRetryInterval the
	// delay without one.
	policyRetryInterval  = "5s"
	defaultRetryInterval = "1s"
)

// Spec returns the subscription that implements the read side. Its resource name is the read side's ID.
func (d *Definition) Spec(tags int) *resource.Subscription {
	s := &resource.Subscription{
		Topic: chiefofstate.Topic, From: "start", Lanes: tags, Order: resource.OrderStrict, WithState: true, StartPaused: !d.AutoStart, Disabled: !d.Enabled,
		To: &resource.To{ChiefOfState: &resource.ChiefOfState{
			ReadSide: d.ID, Host: d.Host, Port: d.Port, TLS: d.TLS, Protocol: "grpc", Timeout: resource.Duration(d.Timeout),
		}},
	}
	if d.HTTP {
		s.To.ChiefOfState.Protocol = "http"
	}
	s.OnError = map[string]string{policyStop: resource.OnErrorStop, policyReplayStop: resource.OnErrorStop, policySkip: resource.OnErrorParkEvent, policyReplaySkip: resource.OnErrorParkEvent, "": resource.OnErrorWait}[d.Policy]
	attempts, interval := 1, policyRetryInterval
	switch d.Policy {
	case policyReplayStop, policyReplaySkip:
		attempts = 6
	case "":
		interval = defaultRetryInterval
	}
	pause, _ := resource.ParseDuration(interval)
	s.Retry = &resource.Retry{Attempts: attempts, Every: pause}
	return s
}

// applyWithRetry applies the read side subscriptions, retrying until it succeeds or ctx is done.
func (r *ReadSides) applyWithRetry(ctx context.Context, g *gateway.Gateway) {
	conn := g.AdminConn(gateway.Caller{Name: callerName, Local: true, Identity: authz.Server()})
	c := reconciler{ReadSides: r, resources: gestav1.NewResourcesClient(conn), subscriptions: gestav1.NewSubscriptionsClient(conn)}
	for lastLogged := ""; ctx.Err() == nil; {
		err := c.apply(ctx)
		if err == nil {
			return
		}
		// conflicts are expected: other nodes apply the same resources
		if ctx.Err() == nil && err.Error() != lastLogged && errs.CodeOf(err) != errs.Conflict {
			r.log.Warn("failed to apply read side subscriptions; retrying", "error", err)
			lastLogged = err.Error()
		}
		_ = retry.Sleep(ctx, applyRetryInterval) // the loop checks ctx
	}
}

// reconciler makes the cluster's subscriptions match the read side definitions.
type reconciler struct {
	*ReadSides
	resources     gestav1.ResourcesClient
	subscriptions gestav1.SubscriptionsClient
}

func (c *reconciler) apply(ctx context.Context) error {
	list, err := c.resources.ListResources(ctx, &gestav1.ListResourcesRequest{Kind: resource.KindSubscription})
	if err != nil {
		return err
	}
	// force, because a handler may start after its read side
	q := &gestav1.ApplyResourcesRequest{Force: true, Expect: &list.Change}
	for i := range c.all {
		spec, err := c.desiredSpec(ctx, &c.all[i], list.GetResources())
		if err != nil {
			return err
		}
		if err := addSubscription(q, c.all[i].ID, spec); err != nil {
			return err
		}
	}
	for _, known := range list.GetResources() {
		if spec := c.disabledSpec(known); spec != nil {
			c.log.Info("read side is no longer defined; disabling it and keeping its checkpoint", "read_side", known.GetName())
			if err := addSubscription(q, known.GetName(), spec); err != nil {
				return err
			}
		}
	}
	if err := c.addCompaction(ctx, q); err != nil {
		return err
	}
	if len(q.GetFiles()) == 0 {
		return nil
	}
	_, err = c.resources.ApplyResources(ctx, q)
	return err
}

// addSubscription adds a subscription to q. It is encoded as JSON, which is valid YAML.
func addSubscription(q *gestav1.ApplyResourcesRequest, name string, spec *resource.Subscription) error {
	text, err := json.Marshal(struct {
		Kind string `json:"kind"`
		Name string `json:"name"`
		*resource.Subscription
	}{resource.KindSubscription, name, spec})
	q.Files = append(q.Files, &gestav1.ResourceFile{Name: "read side " + name, Text: text})
	return err
}

// parseReadSide returns the subscription in r, or nil if r is not a read side.
func parseReadSide(r *gestav1.Resource) *resource.Subscription {
	body, err := resource.Parse(resource.KindSubscription, r.GetSpecJson())
	if err != nil {
		return nil
	}
	if s := body.(*resource.Subscription); s.To.ChiefOfState != nil {
		return s
	}
	return nil
}

// desiredSpec returns the subscription to apply for d, given the existing subscriptions.
func (c *reconciler) desiredSpec(ctx context.Context, d *Definition, known []*gestav1.Resource) (*resource.Subscription, error) {
	spec := d.Spec(c.tags)
	if c.retained > 0 {
		spec.Hold = unlimitedHold
	}
	i := slices.IndexFunc(known, func(r *gestav1.Resource) bool { return r.GetName() == d.ID })
	if i < 0 {
		return spec, nil
	}
	was := parseReadSide(known[i])
	if was == nil {
		return nil, errs.New(errs.Exists, "subscription %s already exists and is not a read side; delete it, or use another read side ID", d.ID)
	}
	spec.From, spec.StartPaused = was.From, was.StartPaused // these only affect a new subscription
	if was.Lanes == spec.Lanes {
		return spec, nil
	}
	var err error
	if spec.From, err = c.minCheckpoint(ctx, d.ID); spec.From == was.From {
		spec.From = "time:1970-01-01" // equivalent to "start"; the lanes restart only if From changes
	}
	return spec, err
}

// minCheckpoint returns the position up to which all tags of a read side have been handled. Delivery restarts there
// when the number of tags changes, because entities then move between tags.
func (c *reconciler) minCheckpoint(ctx context.Context, name string) (from string, err error) {
	list, err := c.subscriptions.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: name})
	if err != nil {
		return "", err
	}
	var first *gestav1.SubscriptionLane
	for _, l := range list.GetLanes() {
		// the lane has reached neither a pending event nor the end
		reads := l.GetState() != "paused" && l.GetLag() > 0 && l.GetWaitingSince() == nil
		if l.GetPosition() == "" || reads {
			return "", errs.New(errs.Unavailable, "COS_NUM_SHARDS changed, but the checkpoint of read side %s for tag %d (one of the old entity partitions) is not known yet: %s", name, l.GetLane(), l.GetReason())
		}
		if first == nil || l.GetOffset() < first.GetOffset() {
			first = l
		}
	}
	if first == nil || first.GetOffset() == 0 {
		return "start", nil
	}
	return "pos:" + first.GetPosition(), nil
}

// disabledSpec returns a disabled copy of a read side that is no longer defined, or nil if r needs no change. A
// subscription whose name differs from its read side ID was created by an operator and is left alone.
func (c *reconciler) disabledSpec(r *gestav1.Resource) *resource.Subscription {
	defined := slices.ContainsFunc(c.all, func(d Definition) bool { return d.ID == r.GetName() })
	spec := parseReadSide(r)
	if defined || spec == nil || spec.Disabled || spec.To.ChiefOfState.ReadSide != r.GetName() {
		return nil
	}
	spec.Disabled = true
	return spec
}

// String formats d for log messages.
func (d *Definition) String() string { return fmt.Sprintf("%s at %s", d.ID, d.Address()) }
