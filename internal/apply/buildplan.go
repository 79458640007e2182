package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
	decltypes "github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// The types of the findings that a buildPlan adds to those about types and expressions.
const (
	findingRefused = "refused"
	findingSkipped = "skipped"
	findingNote    = "note"
)

// maxRefusalFindings limits the findings in an error, because gRPC limits the size of a status.
const maxRefusalFindings = 10

// buildRequest is a call of the Builds service.
type buildRequest struct {
	declaration *gestav1.BuildDeclaration
	resumed     *string // see StartBuildRequest
	dryRun      bool
}

// appliesShared reports whether the request applies resources other than views.
func (q *buildRequest) appliesShared() bool { return q.declaration.GetServes() && q.resumed == nil }

// buildPlan describes what a start does at one resource version.
type buildPlan struct {
	*Builds
	buildRequest
	version uint64
	// isReconnecting is set if the process has started before, even if detectNewCluster has cleared resumed.
	isReconnecting bool

	hello       *entity.Hello
	definitions map[string][]resource.Resource // the cache of definitionsOf
	// files holds the build's resources as they were read, and resources those that it uses, as they are stored.
	files, resources []*resource.Declaration
	// exempt holds those of files for which the caller needs no permission.
	exempt []*resource.Declaration
	// changed holds those of resources that are not stored yet, and the topics to lock.
	changed []*resource.Declaration
	// skipped holds those of files that a later definition has replaced.
	skipped []*earlierDefinition
	// locked holds the topics that get `writers: handler` because of a constraint.
	locked []string
	// abandoned holds the names of the constraints to delete; see findAbandoned.
	abandoned   []string
	records     []resource.Item // the changed records of types
	hasNewTypes bool
	// misread holds the changes of events that the records admit only because the node refolds.
	misread []evolution.Misread
	// isUnsafeRollback is set by checkOtherConstraint.
	isUnsafeRollback bool
	// A failing finding refuses any start but a restart. A notice never does.
	findings, notices []*gestav1.BuildFinding
	// validated is nil if there is nothing to store.
	validated *plan
}

// prepare completes the plan, or returns the reason to refuse the build. It changes nothing.
func (p *buildPlan) prepare(ctx context.Context) error {
	steps := []func(context.Context) error{
		p.read,
		p.detectNewCluster,
		p.authorizeDeclaration,
		p.checkCluster,
		p.checkTypes,
		p.completeResources,
		p.authorizeStored,
		p.selectChanges,
		p.lockConstrainedTopics,
		p.reportSkipped,
		p.findAbandoned,
		p.reportLostResources,
		p.checkFindings,
		p.checkConstraintTopics,
		p.checkViews,
		p.checkHandlers,
		p.validateChanges, // last, because it contacts external systems
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// read parses the declaration.
func (p *buildPlan) read(context.Context) (err error) {
	p.hello, err = entity.ReadBuild(p.declaration, p.Limits)
	if err != nil {
		return err
	}
	p.files, err = readFiles(p.declaration.GetFiles())
	if err != nil {
		return err
	}
	return checkSize(p.files)
}

// checkCluster refuses a build with views that this node cannot maintain, or whose kinds belong to another service.
func (p *buildPlan) checkCluster(ctx context.Context) error {
	if p.ViewProgress == nil && slices.ContainsFunc(p.files, isView) {
		return errs.New(errs.Unsupported, "the build has views, but this node does not maintain any; "+
			"set Options.Views to views.Engine() in the program that embeds it")
	}
	if !p.appliesShared() {
		return nil
	}
	return p.Runtime.CheckService(ctx, p.hello)
}

// kinds returns the build's types.
func (p *buildPlan) kinds() (all []*decltypes.Kind) {
	for i := range p.hello.Kinds {
		all = append(all, p.hello.Kinds[i].Types)
	}
	return all
}

// kind returns the build's kind for a topic, or nil.
func (p *buildPlan) kind(topic string) *entity.KindConfig {
	for i := range p.hello.Kinds {
		if k := &p.hello.Kinds[i]; k.Name == topic {
			return k
		}
	}
	return nil
}

// checkTypes compares the build's types with the recorded ones.
func (p *buildPlan) checkTypes(ctx context.Context) error {
	for i := range p.hello.Kinds {
		k := &p.hello.Kinds[i]
		if !p.maySeeTypes(ctx, k.Name) {
			continue
		}
		var stored []byte
		if r, exists := p.server.store.Resource(resource.KindTypes, k.Name); exists {
			stored = r.Version().Spec
		}
		a, err := evolution.Admit(stored, evolution.Request{
			Kind: k.Types, OldStates: k.States.Versions[1:], Running: p.Runtime.Builds(k.Name), Refold: p.Refold,
		})
		if err != nil {
			return err
		}
		p.findings = append(p.findings, a.Findings...)
		p.hasNewTypes = p.hasNewTypes || a.IsNew
		if p.recordsTypes(k.Name, a) {
			p.records = append(p.records, resource.Item{Kind: resource.KindTypes, Name: k.Name, Spec: a.Record})
			p.misread = append(p.misread, a.Misread...)
		}
	}
	return nil
}

// recordsTypes reports whether the plan stores the record of an admission. A resumed start only adds the types that a
// restore has lost.
func (p *buildPlan) recordsTypes(topic string, a evolution.Admission) bool {
	switch {
	case a.Record == nil || !p.declaration.GetServes():
		return false
	case p.resumed == nil:
		return true
	}
	return a.IsNew && len(failing(a.Findings)) == 0 && p.Cluster.ShardsOf(topic) != nil && !p.Refold
}

// checkFindings checks the expressions, and refuses a new build that has a failing finding.
func (p *buildPlan) checkFindings(ctx context.Context) error {
	if p.resumed != nil {
		return nil
	}
	for _, f := range p.server.buildFindings(p.hello.Service, p.resources, p.kinds()) {
		isHidden := p.isExempt(f.Kind, f.Name) && !p.maySeeTypes(ctx, f.Topic)
		if isHidden || !p.concerns(ctx, f.Kind, f.Name) {
			continue
		}
		if f.Fails && f.Kind == resource.KindUnique {
			p.checkOtherConstraint(&f)
		}
		if f.IsNotice() {
			p.notices = append(p.notices, f.Message())
		} else {
			p.findings = append(p.findings, f.Message())
		}
	}
	if p.dryRun || len(p.refusingFindings()) == 0 {
		return nil
	}
	return errFindings
}

// errFindings refuses a build for its findings alone, which explainRefusal lists.
var errFindings error = errs.New(errs.Invalid, "the build has failing findings").With("reason", findingRefused)

// refusingFindings returns the failing findings, unless the start is a mere restart.
func (p *buildPlan) refusingFindings() []*gestav1.BuildFinding {
	if isRestart := !p.hasNewTypes && len(p.changed) == 0 && !p.isUnsafeRollback; isRestart {
		return nil
	}
	return failing(p.findings)
}

// explainRefusal adds the findings up to a refusal to its message, so that one round of edits can address them all.
func (p *buildPlan) explainRefusal(err error) error {
	reasons := describeFindings(p.refusingFindings())
	if more := len(reasons) - maxRefusalFindings; more > 0 {
		reasons = append(reasons[:maxRefusalFindings], fmt.Sprintf("and %d more; see gesta entities rehearse", more))
	}
	refusal := *errs.As(err)
	if err != errFindings {
		reasons = append(reasons, refusal.Message)
	}
	refusal.Message = fmt.Sprintf("cannot start service %.128s, and nothing was changed:\n%s",
		p.declaration.GetService(), strings.Join(reasons, "\n"))
	return &refusal
}

// concerns reports whether the findings in a resource's expressions apply to the process.
func (p *buildPlan) concerns(ctx context.Context, kind, name string) bool {
	if p.appliesShared() {
		return kind != resource.KindUnique || !slices.Contains(p.abandoned, name)
	}
	return slices.ContainsFunc(p.resources, func(d *resource.Declaration) bool {
		return d.Kind == kind && d.Name == name && p.maySeeTypes(ctx, resource.ViewTopic(d.Kind, d.Spec))
	})
}

// resourcesAfter returns the resources as they will be once the plan is stored.
func (p *buildPlan) resourcesAfter() (overlay, error) {
	effects, _, err := p.server.store.Plan(resource.ChangeSet{Items: itemsOf(p.changed, false)})
	return overlay{p.server.store, effects}, err
}

// checkHandlers returns the error with which Attach would refuse the build once its resources are applied.
func (p *buildPlan) checkHandlers(ctx context.Context) error {
	if !p.appliesShared() {
		return nil
	}
	after, err := p.resourcesAfter()
	if err != nil {
		return err
	}
	for _, kind := range p.hello.ActionKinds() {
		if after.topicSpec(kind).Kafka != nil {
			return meta.ErrKafkaBackedActions(kind)
		}
	}
	migrations := after.schemaView()
	for _, k := range p.hello.Kinds {
		var policy entity.Compaction
		if keep := after.topicSpec(k.Name).Keep; keep != nil {
			policy.NewestOnly = keep.Newest
			policy.State, policy.Version = keep.StateType()
		}
		if err := p.Runtime.CheckAttach(ctx, p.hello, k, migrations, policy); err != nil {
			return err
		}
	}
	return nil
}

// validateChanges runs the checks of an ordinary apply.
func (p *buildPlan) validateChanges(ctx context.Context) (err error) {
	adopted := itemsOf(p.adoptedSinks(), false)
	if len(p.changed)+len(p.records)+len(adopted) == 0 {
		return nil
	}
	p.validated, err = p.server.validate(ctx, p.changed, applyOptions{
		dryRun: p.dryRun, expect: &p.version, written: versionsOf(p.files),
		started: true, refold: p.Refold, records: p.records,
	})
	if err != nil {
		return err
	}
	p.validated.changeSet.Service = p.hello.Service
	p.recordLocks(p.validated.changeSet.Items)
	p.validated.changeSet.Items = append(p.validated.changeSet.Items, adopted...)
	for _, c := range p.validated.changes {
		for _, note := range c.result.Notes {
			p.note(describeResource(c.Kind, c.Name) + ": " + strings.TrimPrefix(note, "warning: "))
		}
	}
	return nil
}

// commit stores the types and resources in one change.
func (p *buildPlan) commit(ctx context.Context) error {
	if v := p.validated; v != nil {
		store := func(ctx context.Context) (uint64, error) {
			err := p.server.commit(ctx, v)
			return v.version, err
		}
		if err := p.Audit.StartBuild(ctx, p.hello.Service, p.hello.Build, v.changeSet.Items, store); err != nil {
			return err
		}
	}
	for _, name := range p.abandoned {
		err := p.server.store.DeleteResource(ctx, resource.KindUnique, name, nil)
		if err != nil && errs.CodeOf(err) != errs.NotFound {
			return err
		}
	}
	return nil
}

// awaitEnforcement waits until commands meet the build's constraints and schemas. A restart waits too, because a
// concurrent start may just have applied them.
func (p *buildPlan) awaitEnforcement(ctx context.Context) error {
	if p.validated != nil {
		awaitPeers(ctx, p.server.connectivity.nodes) // the commands of a node that is behind would be decided again
	}
	var version uint64
	for _, d := range p.resources {
		if r, exists := p.server.store.Resource(d.Kind, d.Name); exists && r.MayRejectEvents() {
			version = max(version, r.Version().Change)
		}
	}
	var shards []uint32
	for _, k := range p.kinds() {
		shards = append(shards, p.Cluster.ShardsOf(k.Name)...)
	}
	slices.Sort(shards)
	return p.AwaitFence(ctx, version, slices.Compact(shards))
}

// tables returns the stored names of the build's views.
func (p *buildPlan) tables() (names []string) {
	for _, d := range p.resources {
		if isView(d) {
			names = append(names, d.Name)
		}
	}
	return names
}

func (p *buildPlan) note(text string) {
	p.notices = append(p.notices, &gestav1.BuildFinding{Type: findingNote, Subject: text})
}

// warnings returns the messages for the log of a process that was not refused.
func (p *buildPlan) warnings() []string {
	return describeFindings(slices.Concat(failing(p.findings), p.notices))
}

func failing(all []*gestav1.BuildFinding) []*gestav1.BuildFinding {
	return slices.DeleteFunc(slices.Clone(all), func(f *gestav1.BuildFinding) bool { return !f.Fails })
}

func describeFindings(all []*gestav1.BuildFinding) (lines []string) {
	for _, f := range all {
		line := f.Subject
		if f.Kind != "" {
			line = "kind " + f.Kind + ": " + line
		}
		if f.Remedy != "" {
			line += "; " + f.Remedy
		}
		lines = append(lines, line)
	}
	return lines
}

// describeResource names a resource as the build's files do.
func describeResource(kind, name string) string { return kind + " " + resource.PlainViewName(name) }

func isView(d *resource.Declaration) bool { return d.Kind == resource.KindView }
