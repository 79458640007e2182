package readside

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// self is who declares read sides.
	self = "chief-of-state"
	// declareAgain is the pause before a declaration that failed is made once more.
	declareAgain = 200 * time.Millisecond
	// between is the pause between the tries that a policy counts, forever that without a policy.
	between = "5s"
	forever = "1s"
)

// Spec is a read side as a subscription is declared: its name is the read side's id.
func (d *Definition) Spec(tags int) *resource.Subscription {
	s := &resource.Subscription{
		Topic: chiefofstate.Topic, From: "start", Lanes: tags, Order: resource.Strict, WithState: true, StartPaused: !d.AutoStart, Disabled: !d.Enabled,
		To: &resource.To{ChiefOfState: &resource.ChiefOfState{
			ReadSide: d.ID, Host: d.Host, Port: d.Port, TLS: d.TLS, Protocol: "grpc", Timeout: resource.Duration(d.Timeout),
		}},
	}
	if d.HTTP {
		s.To.ChiefOfState.Protocol = "http"
	}
	s.OnError = map[string]string{stop: resource.Stop, replayStop: resource.Stop, skip: resource.ParkEvent, replaySkip: resource.ParkEvent, "": resource.Wait}[d.Policy]
	attempts, every := 1, between
	switch d.Policy {
	case replayStop, replaySkip:
		attempts = 6
	case "":
		every = forever
	}
	pause, _ := resource.ParseDuration(every)
	s.Retry = &resource.Retry{Attempts: attempts, Every: pause}
	return s
}

// keepDeclaring declares the read sides, however long it takes.
func (r *ReadSides) keepDeclaring(ctx context.Context, g *gateway.Gateway) {
	conn := g.As(gateway.Caller{Name: self, Local: true, Identity: authz.Server()})
	c := declaring{ReadSides: r, resources: gestav1.NewResourcesClient(conn), subscriptions: gestav1.NewSubscriptionsClient(conn)}
	for told := ""; ctx.Err() == nil; {
		err := c.declare(ctx)
		if err == nil {
			return
		}
		if ctx.Err() == nil && err.Error() != told && errs.CodeOf(err) != errs.Conflict { // other nodes declare the same
			r.log.Warn("failed to apply read side subscriptions; retrying", "error", err)
			told = err.Error()
		}
		select {
		case <-time.After(declareAgain):
		case <-ctx.Done():
		}
	}
}

// declaring has what is defined hold.
type declaring struct {
	*ReadSides
	resources     gestav1.ResourcesClient
	subscriptions gestav1.SubscriptionsClient
}

func (c *declaring) declare(ctx context.Context) error {
	list, err := c.resources.ListResources(ctx, &gestav1.ListResourcesRequest{Kind: resource.KindSubscription})
	if err != nil {
		return err
	}
	q := &gestav1.ApplyResourcesRequest{Force: true, Expect: &list.Change} // a handler may come up later than its read side
	for i := range c.all {
		spec, err := c.next(ctx, &c.all[i], list.GetResources())
		if err != nil {
			return err
		}
		if err := add(q, c.all[i].ID, spec); err != nil {
			return err
		}
	}
	for _, known := range list.GetResources() {
		if spec := c.gone(known); spec != nil {
			c.log.Info("read side is no longer defined; disabling it and keeping its checkpoint", "read_side", known.GetName())
			if err := add(q, known.GetName(), spec); err != nil {
				return err
			}
		}
	}
	if err := c.compact(ctx, q); err != nil {
		return err
	}
	if len(q.GetFiles()) == 0 {
		return nil
	}
	_, err = c.resources.ApplyResources(ctx, q)
	return err
}

// add adds a declaration. JSON is YAML, too.
func add(q *gestav1.ApplyResourcesRequest, name string, spec *resource.Subscription) error {
	text, err := json.Marshal(struct {
		Kind string `json:"kind"`
		Name string `json:"name"`
		*resource.Subscription
	}{resource.KindSubscription, name, spec})
	q.Files = append(q.Files, &gestav1.ResourceFile{Name: "read side " + name, Text: text})
	return err
}

// read gives a subscription that is a read side; nil: it is none.
func read(r *gestav1.Resource) *resource.Subscription {
	body, err := resource.Parse(resource.KindSubscription, r.GetSpecJson())
	if err != nil {
		return nil
	}
	if s := body.(*resource.Subscription); s.To.ChiefOfState != nil {
		return s
	}
	return nil
}

// next is how a read side is to be declared, when some are.
func (c *declaring) next(ctx context.Context, d *Definition, known []*gestav1.Resource) (*resource.Subscription, error) {
	spec := d.Spec(c.tags)
	if c.behind > 0 {
		spec.Hold = always
	}
	i := slices.IndexFunc(known, func(r *gestav1.Resource) bool { return r.GetName() == d.ID })
	if i < 0 {
		return spec, nil
	}
	was := read(known[i])
	if was == nil {
		return nil, errs.New(errs.Exists, "subscription %s already exists and is not a read side; delete it, or use another read side ID", d.ID)
	}
	spec.From, spec.StartPaused = was.From, was.StartPaused // which mean nothing for one that is there
	if was.Lanes == spec.Lanes {
		return spec, nil
	}
	var err error
	if spec.From, err = c.lowest(ctx, d.ID); spec.From == was.From {
		spec.From = "time:1970-01-01" // another way to say start: a place that is declared anew is what has the lanes begin anew
	}
	return spec, err
}

// lowest is the place up to which all tags of a read side are handled: entities have other tags when their number is another one.
func (c *declaring) lowest(ctx context.Context, name string) (from string, err error) {
	list, err := c.subscriptions.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: name})
	if err != nil {
		return "", err
	}
	var first *gestav1.SubscriptionLane
	for _, l := range list.GetLanes() {
		reads := l.GetState() != "paused" && l.GetLag() > 0 && l.GetWaitingSince() == nil // it has not met what waits, or the end
		if l.GetPosition() == "" || reads {
			return "", errs.New(errs.Unavailable, "COS_NUM_SHARDS changed, but the checkpoint of read side %s for tag %d is not known yet: %s", name, l.GetLane(), l.GetReason())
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

// gone is how a read side is to be declared that has no definition any more; nil: it has one, or is declared so. Who wants a read handler beside
// those of the deployment gives its subscription another name than the read side's id.
func (c *declaring) gone(r *gestav1.Resource) *resource.Subscription {
	defined := slices.ContainsFunc(c.all, func(d Definition) bool { return d.ID == r.GetName() })
	spec := read(r)
	if defined || spec == nil || spec.Disabled || spec.To.ChiefOfState.ReadSide != r.GetName() {
		return nil
	}
	spec.Disabled = true
	return spec
}

// String is for log lines.
func (d *Definition) String() string { return fmt.Sprintf("%s at %s", d.ID, d.Address()) }
