package apply

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/resource"
)

// A constraint that cannot be evaluated for an entity fails its commands in every build. Only the backfill tries all
// entities, so the version that a start applies stays pending until a build becomes ready with it.

// checkConstraintTopics rejects a constraint whose topic will not exist. The meta group would only ask for its resource.
func (p *buildPlan) checkConstraintTopics(context.Context) error {
	topics := map[string]bool{}
	for _, k := range p.kinds() {
		topics[k.Name] = true
	}
	for _, d := range p.resources {
		for _, name := range d.DeclaredTopics() {
			topics[name] = true
		}
	}
	var problems resource.Problems
	for _, d := range p.changed {
		u, isConstraint := d.Body.(*resource.Unique)
		if isConstraint && !topics[u.Topic] && p.Cluster.ShardsOf(u.Topic) == nil {
			problems.Add(d.Problem("topic", "is %s, which does not exist; name one of the build's kinds%s",
				u.Topic, suggest.DidYouMean(u.Topic, slices.Sorted(maps.Keys(topics)))))
		}
	}
	return problems.Err()
}

// ownConstraint returns the stored version of a constraint that has the build's definition, or nil.
func (p *buildPlan) ownConstraint(name string) *resource.Version {
	i := slices.IndexFunc(p.resources, func(d *resource.Declaration) bool {
		return d.Kind == resource.KindUnique && d.Name == name
	})
	if i < 0 {
		return nil
	}
	r, _ := p.server.store.Resource(resource.KindUnique, name)
	for _, v := range slices.Backward(r.Versions) {
		if bytes.Equal(v.Spec, p.resources[i].Spec) {
			return &v
		}
	}
	return nil
}

// confirmConstraints ensures that no other start can withdraw the build's constraints.
func (p *buildPlan) confirmConstraints(ctx context.Context) error {
	for _, d := range p.resources {
		if d.Kind != resource.KindUnique {
			continue
		}
		var err error
		own := p.ownConstraint(d.Name)
		if own != nil && own.Pending != "" {
			err = p.Cluster.ConfirmConstraint(ctx, d.Name, own.Change)
		}
		if own == nil || errs.CodeOf(err) == errs.Conflict {
			return errs.New(errs.Unavailable, "unique %s was removed during the start; retry to apply it again", d.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// withdrawConstraints withdraws the pending constraints that fail for some entities. It returns a line about each.
func (p *buildPlan) withdrawConstraints(ctx context.Context, all []obstacle) (lines []string) {
	for _, o := range all {
		if o.failing == nil {
			continue
		}
		name := o.failing.Name
		err := p.Audit.WithdrawConstraint(ctx, p.hello.Service, name, func() error {
			return p.Cluster.WithdrawConstraint(ctx, name, o.failing.Version().Change)
		})
		if err != nil && p.ownConstraint(name) != nil { // otherwise another replica has withdrawn it
			lines = append(lines, o.subject+" remains applied ("+errs.As(err).Message+"); see gesta unique describe "+name)
			continue
		}
		if err := p.unlockTopic(ctx, o.failing); err != nil {
			lines = append(lines, "topic "+topicOf(o.failing)+" keeps writers: handler ("+errs.As(err).Message+")")
		}
		line := o.subject + " was withdrawn; edit its expressions, or correct the entities that fail"
		if len(o.failedKeys) > 0 {
			line += ", such as " + strings.Join(o.failedKeys[:min(len(o.failedKeys), maxFailedKeys)], ", ")
		}
		lines = append(lines, line)
	}
	return lines
}

// maxFailedKeys limits the keys in the error of a start.
const maxFailedKeys = 3
