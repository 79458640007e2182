package apply

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/exprcheck"
)

// All builds share the resources other than views. The history of a resource orders its definitions, so that the restart
// of an old replica cannot undo what a newer build has applied.

// earlierDefinition is a definition in a build's files that is an earlier version of a resource.
type earlierDefinition struct {
	*resource.Declaration
	current resource.Resource
	version uint64
}

// selectChanges finds the resources to store, and removes the replaced definitions from the plan.
func (p *buildPlan) selectChanges(context.Context) error {
	var used []*resource.Declaration
	for _, d := range p.resources {
		r, exists := p.server.store.Resource(d.Kind, d.Name)
		if exists && bytes.Equal(r.Version().Spec, d.Spec) {
			used = append(used, d)
		} else if old := p.findReplaced(d); old != nil {
			p.skipped = append(p.skipped, old)
		} else {
			used = append(used, d)
			p.changed = append(p.changed, d)
		}
	}
	p.resources = used
	return nil
}

// reportSkipped adds a finding for each replaced definition, unless the lock of its topic happens to restore it.
func (p *buildPlan) reportSkipped(ctx context.Context) error {
	for _, old := range p.skipped {
		restores := func(d *resource.Declaration) bool { return isTopic(old.Name)(d) && bytes.Equal(d.Spec, old.Spec) }
		if !slices.ContainsFunc(p.changed, restores) {
			p.notices = append(p.notices, p.describeSkipped(ctx, old))
		}
	}
	return nil
}

// findReplaced looks up a definition in the history of its resource, which may have been renamed since. It returns nil if
// the definition is new. During development, every definition is.
func (p *buildPlan) findReplaced(d *resource.Declaration) *earlierDefinition {
	if p.Refold || isView(d) {
		return nil
	}
	r, exists := p.server.store.Resource(d.Kind, d.Name)
	if !exists {
		all, _, _ := p.server.store.Resources(d.Kind)
		i := slices.IndexFunc(all, func(r resource.Resource) bool { return slices.Contains(r.FormerNames, d.Name) })
		if i < 0 {
			return nil
		}
		r = all[i]
	}
	for _, v := range slices.Backward(r.Versions) {
		if bytes.Equal(v.Spec, d.Spec) {
			return &earlierDefinition{Declaration: d, current: r, version: v.Change}
		}
	}
	return nil
}

// describeSkipped returns the finding for a replaced definition. It fails a rehearsal if a rollback is the remedy.
// The subject must start with the kind and the name, by which the CLI identifies the resource.
func (p *buildPlan) describeSkipped(ctx context.Context, old *earlierDefinition) *gestav1.BuildFinding {
	name := describeResource(old.Kind, old.Name)
	f := &gestav1.BuildFinding{Type: findingSkipped}
	if old.current.Name != old.Name {
		f.Subject = fmt.Sprintf("%s is skipped, because it was renamed to %s", name, old.current.Name)
		f.Remedy = "to restore the name, run gesta apply on this definition with was: " + old.current.Name
		return f
	}
	f.Subject = fmt.Sprintf("%s stays at version %d, which has replaced the build's definition",
		name, old.current.Version().Change)
	command := fmt.Sprintf("gesta rollback %s %d", name, old.version)
	f.Fails = p.dryRun && p.canRollBack(ctx, old)
	if f.Fails {
		f.Remedy = "copy the current definition into the build's resources, or restore the build's with: " + command
	} else {
		f.Remedy = "to restore it once no build or stored event needs the current one, run: " + command
	}
	return f
}

// canRollBack reports whether a replaced definition fits the running builds and the stored events.
func (p *buildPlan) canRollBack(ctx context.Context, old *earlierDefinition) bool {
	restored := []*resource.Declaration{old.Declaration}
	for _, f := range p.server.buildFindings(p.hello.Service, slices.Concat(p.resources, restored), p.kinds()) {
		if f.Fails && f.Kind == old.Kind && f.Name == old.Name {
			return false
		}
	}
	_, err := p.server.validate(ctx, restored, applyOptions{dryRun: true, started: true})
	return !isRefusal(err)
}

// checkOtherConstraint completes a failing finding in a constraint, if its definition is not the build's own. A start
// applies only constraints that fit the running builds. A build that conflicts with one is therefore being rolled back
// rather than restarted, and its commands would fail.
func (p *buildPlan) checkOtherConstraint(f *exprcheck.Finding) {
	isConstraint := func(d *resource.Declaration) bool { return d.Kind == f.Kind && d.Name == f.Name }
	r, exists := p.server.store.Resource(f.Kind, f.Name)
	k := p.kind(f.Topic)
	if !exists || k == nil || slices.ContainsFunc(p.resources, isConstraint) {
		return
	}
	if slices.ContainsFunc(p.files, isConstraint) {
		f.Remedy += "; to restore the build's definition instead, stop the newer builds and run gesta rollback unique " + f.Name
	} else {
		f.Remedy += "; to remove the constraint instead, run gesta delete unique " + f.Name
	}
	isRunning := slices.Contains(p.Runtime.Deployment(k.Name).StateVersions, k.Version)
	if r.Version().Service != "" && !isRunning {
		p.isUnsafeRollback = true
	}
}

// findAbandoned finds, during development, the constraints of the build's kinds that an earlier start of the service has
// applied and that the build no longer declares. Otherwise they stay, because the build may be an old replica.
func (p *buildPlan) findAbandoned(ctx context.Context) error {
	if !p.Refold || !p.appliesShared() {
		return nil
	}
	all, _, _ := p.server.store.Resources(resource.KindUnique)
	for _, r := range all {
		isDeclared := slices.ContainsFunc(p.files, func(d *resource.Declaration) bool {
			return d.Kind == r.Kind && (d.Name == r.Name || d.PreviousName == r.Name)
		})
		if isDeclared || r.Version().Service != p.hello.Service || p.kind(topicOf(&r)) == nil {
			continue
		}
		if err := p.authorizeReplacement(ctx, &r); err != nil {
			return err
		}
		p.abandoned = append(p.abandoned, r.Name)
		p.note(fmt.Sprintf("unique %s is deleted, because the build no longer declares it; "+
			"without --refold, that requires gesta delete unique %[1]s", r.Name))
	}
	return nil
}

// reportLostResources warns a reconnecting process about the shared resources that its restart would apply. It does not
// apply them, because a loss in a restore cannot be distinguished from a deletion by an operator.
func (p *buildPlan) reportLostResources(ctx context.Context) error {
	if p.resumed == nil || !p.declaration.GetServes() {
		return nil
	}
	restart := &buildPlan{Builds: p.Builds, buildRequest: buildRequest{declaration: p.declaration}, version: p.version}
	steps := []func(context.Context) error{
		restart.read,
		restart.authorizeDeclaration,
		restart.completeResources,
		restart.authorizeStored,
		restart.selectChanges,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil { // the process must keep its tables regardless
			p.note("cannot check whether the cluster still has the build's resources: " + errs.As(err).Message)
			return nil
		}
	}
	for _, d := range slices.DeleteFunc(restart.changed, isView) {
		p.note(fmt.Sprintf("service %s is running without its definition of %s, which was deleted, or was lost when "+
			"the cluster was restored or replaced; to apply it again, restart the process",
			p.hello.Service, describeResource(d.Kind, d.Name)))
	}
	return nil
}
