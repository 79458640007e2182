package apply

import (
	"context"
	"slices"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
	decltypes "github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/exprcheck"
)

// AttachedBuilds reports the builds that are attached to any node.
type AttachedBuilds interface {
	AttachedKinds() []string
	Builds(kind string) []decltypes.Build
	// DeploymentChanged returns a channel that is closed when the results may have changed.
	DeploymentChanged() <-chan struct{}
}

// typeChecker applies package exprcheck to the cluster's resources and types.
type typeChecker struct {
	store    StoreReader
	attached AttachedBuilds // may be nil
	refold   bool
	advice   typeAdvice
}

// The kinds of the resources that read events or states, and of those that describe them.
var (
	expressionKinds = []string{
		resource.KindUnique, resource.KindOwnership, resource.KindView, resource.KindSubscription, resource.KindSource,
	}
	describingKinds = []string{resource.KindSchema, resource.KindDescriptors, resource.KindSource}
)

// storedResources returns the resources of some kinds that remain as they are if pending is applied.
func (tc *typeChecker) storedResources(pending []*resource.Declaration, kinds ...string) (all []*resource.Declaration) {
	isReplaced := map[[2]string]bool{}
	for _, d := range pending {
		isReplaced[[2]string{d.Kind, d.Name}] = true
		isReplaced[[2]string{d.Kind, d.PreviousName}] = true
	}
	for _, kind := range kinds {
		stored, _, _ := tc.store.Resources(kind)
		for _, r := range stored {
			d, err := resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
			if err == nil && !isReplaced[[2]string{r.Kind, r.Name}] { // an error means that a newer version wrote it
				all = append(all, d)
			}
		}
	}
	return all
}

// typesWith returns the types of all topics as they are with a candidate's kinds, after pending is applied.
func (tc *typeChecker) typesWith(pending []*resource.Declaration, kinds []*decltypes.Kind, started bool) *exprcheck.Catalog {
	sources := map[string]*exprcheck.Sources{}
	of := func(topic string) *exprcheck.Sources {
		if sources[topic] == nil {
			sources[topic] = &exprcheck.Sources{}
		}
		return sources[topic]
	}
	for _, d := range append(tc.storedResources(pending, describingKinds...), pending...) {
		switch body := d.Body.(type) {
		case *resource.EventSchema:
			of(body.Topic).Schemas = append(of(body.Topic).Schemas, body)
		case *resource.Descriptors:
			of(d.Name).Descriptors = body
		case *resource.Source:
			if body.Events != nil {
				of(body.Topic).Derivations = append(of(body.Topic).Derivations, d)
			}
		}
	}
	records, _, _ := tc.store.Resources(resource.KindTypes)
	for _, r := range records {
		of(r.Name).Record = r.Version().Spec
	}
	for _, k := range kinds {
		of(k.Name).Candidate = &decltypes.Build{Kind: k, Started: started}
	}
	if tc.attached != nil {
		for _, kind := range tc.attached.AttachedKinds() {
			builds := tc.attached.Builds(kind)
			isTyped := slices.ContainsFunc(builds, func(b decltypes.Build) bool { return b.Kind.IsTyped() })
			if isTyped || sources[kind] != nil {
				of(kind).Running = builds
			}
		}
	}
	types := exprcheck.NewCatalog(sources)
	if tc.refold { // the candidate replaces all earlier types
		return types.OfCandidate()
	}
	return types
}

// buildTypes returns the types against which each of a started build's resources is checked. Its views have their own
// tables, so they need not work with other builds of its kinds.
func buildTypes(shared *exprcheck.Catalog) func(*resource.Declaration) *exprcheck.Catalog {
	own := shared.OfCandidate()
	return func(d *resource.Declaration) *exprcheck.Catalog {
		if d.Kind == resource.KindView {
			return own
		}
		return shared
	}
}

// deriveColumns returns a started build's resources with the types of all columns.
func (tc *typeChecker) deriveColumns(all []*resource.Declaration, kinds []*decltypes.Kind) ([]*resource.Declaration, error) {
	typesOf := buildTypes(tc.typesWith(all, kinds, true))
	startedViews := sync.OnceValue(tc.startedViews)
	return deriveEach(all, func(d *resource.Declaration) (*resource.Declaration, resource.Problems) {
		v, isView := d.Body.(*resource.View)
		switch {
		case !isView:
			return typesOf(d).DeriveColumns(d, tc.storedVersions(d))
		case slices.ContainsFunc(kinds, func(k *decltypes.Kind) bool { return k.Name == v.Topic }):
			return typesOf(d).DeriveColumns(d, nil)
		}
		// A restart must not depend on the types that another service declares at that moment.
		return typesOf(d).DeriveColumns(d, startedViews()[d.Name])
	})
}

// startedViews returns the stored definitions of started builds' views, by their plain names.
func (tc *typeChecker) startedViews() map[string][]*resource.Declaration {
	views := map[string][]*resource.Declaration{}
	for _, d := range tc.storedResources(nil, resource.KindView) {
		if plain := resource.PlainViewName(d.Name); plain != d.Name {
			views[plain] = append(views[plain], d)
		}
	}
	return views
}

// deriveListedColumns returns the resources of an apply with the types of the columns that are written as a list.
func (s *Server) deriveListedColumns(ctx context.Context, all []*resource.Declaration) ([]*resource.Declaration, error) {
	if !slices.ContainsFunc(all, (*resource.Declaration).ListsColumns) {
		return all, nil
	}
	if err := s.store.Refresh(ctx); err != nil {
		return nil, err
	}
	types := s.typesWith(all, nil, false)
	return deriveEach(all, func(d *resource.Declaration) (*resource.Declaration, resource.Problems) {
		if !d.ListsColumns() {
			return d, nil
		}
		return types.DeriveColumns(d, s.storedVersions(d))
	})
}

func deriveEach(
	all []*resource.Declaration, derive func(*resource.Declaration) (*resource.Declaration, resource.Problems),
) (derived []*resource.Declaration, _ error) {
	var problems resource.Problems
	for _, d := range all {
		complete, more := derive(d)
		derived = append(derived, complete)
		problems = append(problems, more...)
	}
	return derived, problems.Err()
}

// storedVersions returns the retained definitions of a resource, newest first.
func (tc *typeChecker) storedVersions(d *resource.Declaration) (versions []*resource.Declaration) {
	r, exists := tc.store.Resource(d.Kind, d.Name)
	if !exists {
		r, _ = tc.store.Resource(d.Kind, d.PreviousName)
	}
	for _, v := range slices.Backward(r.Versions) {
		if was, err := resource.FromSpec(r.Kind, r.Name, v.Spec); err == nil {
			versions = append(versions, was)
		}
	}
	return versions
}

// buildFindings checks a started build's resources, and the stored ones that read its kinds.
func (tc *typeChecker) buildFindings(
	service string, all []*resource.Declaration, kinds []*decltypes.Kind,
) (findings []exprcheck.Finding) {
	types := tc.typesWith(all, kinds, true)
	typesOf := buildTypes(types)
	for _, d := range all {
		findings = append(findings, typesOf(d).Check(d)...)
	}
	stored := slices.DeleteFunc(tc.storedResources(all, expressionKinds...), func(d *resource.Declaration) bool {
		return isStartedView(d) && !tc.isViewOfOtherService(d.Name, service)
	})
	for _, k := range kinds {
		findings = append(findings, findingsOn(types, k.Name, stored)...)
	}
	return append(findings, tc.brokenViews(all)...)
}

func isStartedView(d *resource.Declaration) bool {
	return d.Kind == resource.KindView && resource.IsStartedView(d.Name)
}

// isViewOfOtherService reports whether a started view is in use, and has never belonged to a service.
func (tc *typeChecker) isViewOfOtherService(view, service string) bool {
	r, _ := tc.store.Resource(resource.KindView, view)
	_, isOwn := r.Use.Services[service]
	return !isOwn && r.Use.State() == resource.UseRunning
}

// sharedReaders returns the stored resources with expressions that belong to no build, except those in pending.
func (tc *typeChecker) sharedReaders(pending []*resource.Declaration) []*resource.Declaration {
	return slices.DeleteFunc(tc.storedResources(pending, expressionKinds...), isStartedView)
}

// findingsOn returns the findings of some resources that concern one topic.
func findingsOn(types *exprcheck.Catalog, topic string, all []*resource.Declaration) (findings []exprcheck.Finding) {
	for _, d := range all {
		findings = append(findings, types.CheckAgainst(d, topic)...)
	}
	return findings
}

// CheckExpressions checks the stored resources against a build that does not use start. Only a loss fails it.
func (tc *typeChecker) CheckExpressions(k *decltypes.Kind) (findings []*gestav1.BuildFinding) {
	if !k.IsTyped() {
		return nil
	}
	types := tc.typesWith(nil, []*decltypes.Kind{k}, false)
	for _, f := range findingsOn(types, k.Name, tc.sharedReaders(nil)) {
		f.Fails = f.IsLoss
		findings = append(findings, f.Message())
	}
	return findings
}

// ResourcesIgnoring returns the kind and name of each reader of a topic that skips the events of a type.
func (tc *typeChecker) ResourcesIgnoring(topic, eventType string) (names []string) {
	for _, d := range tc.storedResources(nil, expressionKinds...) {
		r, _ := tc.store.Resource(d.Kind, d.Name)
		if d.Reads(topic) && !r.IsUnusedView() && exprcheck.Ignores(d, topic, eventType) {
			names = append(names, d.Kind+" "+resource.PlainViewName(d.Name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
