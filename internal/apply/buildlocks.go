package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// A unique constraint sees only commands, so its topic must be locked: it must have `writers: handler`.

// lockConstrainedTopics locks the topics of the build's kinds that get a constraint. The meta group still refuses a
// topic that cannot be locked, such as one that a source writes.
//
// It follows selectChanges, which would skip the locked definition as an earlier version if an operator had unlocked the
// topic for an import.
func (p *buildPlan) lockConstrainedTopics(ctx context.Context) error {
	for _, d := range slices.Clone(p.changed) {
		u, isConstraint := d.Body.(*resource.Unique)
		if !isConstraint || p.kind(u.Topic) == nil || p.writersInFiles(u.Topic) == resource.WritersAny {
			continue
		}
		topic, err := p.plannedTopic(u.Topic)
		if err != nil {
			return err
		}
		if topic.Body.(*resource.Topic).Writers == resource.WritersHandler {
			continue
		}
		if err := p.authorizeLock(ctx, u.Topic, d.Name); err != nil {
			return err
		}
		locked, err := withWriters(topic, resource.WritersHandler)
		if err != nil {
			return err
		}
		p.changed = slices.Insert(slices.DeleteFunc(p.changed, isTopic(u.Topic)), 0, locked)
		p.locked = append(p.locked, u.Topic)
		p.note(fmt.Sprintf("topic %s gets writers: handler, which unique %s requires; "+
			"appends and imports of events are refused from then on", u.Topic, d.Name))
	}
	return nil
}

// writersInFiles returns the value of writers that the build's files set for a topic, or "" if they set none.
func (p *buildPlan) writersInFiles(topic string) string {
	i := slices.IndexFunc(p.files, isTopic(topic))
	if i < 0 || !p.files[i].HasField("writers") {
		return ""
	}
	return p.files[i].Body.(*resource.Topic).Writers
}

// plannedTopic returns the definition that a topic has once the plan is stored.
func (p *buildPlan) plannedTopic(name string) (*resource.Declaration, error) {
	if i := slices.IndexFunc(p.changed, isTopic(name)); i >= 0 {
		return p.changed[i], nil
	}
	if r, exists := p.server.store.Resource(resource.KindTopic, name); exists {
		return resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
	}
	named := resource.Declaration{Kind: resource.KindTopic, Name: name}
	return named.WithBody(&resource.Topic{})
}

// authorizeLock requires admin, as any other change of a topic does. A rehearsal only predicts the lock.
func (p *buildPlan) authorizeLock(ctx context.Context, topic, constraint string) error {
	if p.dryRun {
		return nil
	}
	err := p.server.permissions.access.Authorize(admin.CallerOf(ctx), authz.Admin, nil)
	if errs.CodeOf(err) != errs.Forbidden {
		return err
	}
	denial := *errs.As(err)
	denial.Message = fmt.Sprintf("cannot set writers: handler on topic %s, which unique %s requires: %s; "+
		"an admin can also apply a topic resource with that setting first", topic, constraint, denial.Message)
	return &denial
}

// recordLocks marks the items that lock a topic, so that any process can undo that; see unlockTopic.
func (p *buildPlan) recordLocks(items []resource.Item) {
	for i := range items {
		items[i].Locks = items[i].Kind == resource.KindTopic && slices.Contains(p.locked, items[i].Name)
	}
}

// unlockTopic undoes the lock that was applied together with a constraint that is now withdrawn. The lock stays if the
// topic has been edited since, has another constraint, or is now locked by the build's files too.
func (p *buildPlan) unlockTopic(ctx context.Context, withdrawn *resource.Resource) error {
	store, name := p.server.store, topicOf(withdrawn)
	constraints, version, _ := store.Resources(resource.KindUnique)
	isConstrained := slices.ContainsFunc(constraints, func(r resource.Resource) bool { return topicOf(&r) == name })
	r, exists := store.Resource(resource.KindTopic, name)
	isOwnLock := exists && r.Version().Locks && r.Version().Change == withdrawn.Version().Change
	if !isOwnLock || isConstrained || p.writersInFiles(name) == resource.WritersHandler {
		return nil
	}
	locked, err := resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
	if err != nil {
		return err
	}
	unlocked, err := withWriters(locked, resource.WritersAny)
	if err != nil {
		return err
	}
	change := resource.ChangeSet{
		Items: itemsOf([]*resource.Declaration{unlocked}, false), Expect: &version,
		Actor: actorOf(admin.CallerOf(ctx)), Service: p.hello.Service, Time: time.Now().UTC(),
	}
	return p.Audit.StartBuild(ctx, p.hello.Service, p.hello.Build, change.Items, func(ctx context.Context) (uint64, error) {
		_, version, err := store.ApplyResources(ctx, change)
		return version, err
	})
}

func withWriters(topic *resource.Declaration, writers string) (*resource.Declaration, error) {
	return resource.EditSpec(topic, func(t *resource.Topic) { t.Writers = writers })
}

func isTopic(name string) func(*resource.Declaration) bool {
	return func(d *resource.Declaration) bool { return d.Kind == resource.KindTopic && d.Name == name }
}
