package apply

import (
	"bytes"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	decltypes "github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/exprcheck"
)

// Each build has its own tables, but all builds share the schemas and descriptor sets through which views read events. A
// new migration therefore changes the rows of the running builds.

// brokenViews returns the findings that a started build's schemas and descriptor sets cause in the views of running builds.
func (tc *typeChecker) brokenViews(all []*resource.Declaration) (findings []exprcheck.Finding) {
	if tc.refold || tc.attached == nil {
		return nil
	}
	for _, topic := range tc.redescribedTopics(all) {
		views := slices.DeleteFunc(tc.storedResources(all, resource.KindView), func(d *resource.Declaration) bool {
			r, _ := tc.store.Resource(d.Kind, d.Name)
			return r.Use.State() != resource.UseRunning
		})
		builds := tc.attached.Builds(topic)
		if len(builds) == 0 {
			findings = append(findings, tc.newFailures(all, nil, topic, views)...)
		}
		for _, b := range builds {
			findings = append(findings, tc.newFailures(all, []*decltypes.Kind{b.Kind}, topic, views)...)
		}
	}
	return findings
}

// redescribedTopics returns the topics whose schemas or descriptor sets differ in pending.
func (tc *typeChecker) redescribedTopics(pending []*resource.Declaration) []string {
	topics := map[string]bool{}
	for _, d := range pending {
		r, exists := tc.store.Resource(d.Kind, d.Name)
		if exists && bytes.Equal(r.Version().Spec, d.Spec) {
			continue
		}
		switch body := d.Body.(type) {
		case *resource.EventSchema:
			topics[body.Topic] = true
		case *resource.Descriptors:
			topics[d.Name] = true
		}
	}
	return slices.Sorted(maps.Keys(topics))
}

// newFailures returns the failing findings that views have with a running build's kinds only after pending is applied.
func (tc *typeChecker) newFailures(
	pending []*resource.Declaration, kinds []*decltypes.Kind, topic string, views []*resource.Declaration,
) (findings []exprcheck.Finding) {
	before := findingsOn(tc.typesWith(nil, kinds, true).OfCandidate(), topic, views)
	for _, f := range findingsOn(tc.typesWith(pending, kinds, true).OfCandidate(), topic, views) {
		hasFailed := func(was exprcheck.Finding) bool { return was.Fails && was.Name == f.Name && was.Field == f.Field }
		if f.Fails && !slices.ContainsFunc(before, hasFailed) {
			f.Cause = "of a running build " + f.Cause
			f.Remedy = "first deploy a build that declares any new field, and whose view reads the events both before and after " +
				"the change, as in 'has(data.OLD) ? data.OLD : data.NEW'; " +
				"then change the schema or the descriptors in the next deployment"
			findings = append(findings, f)
		}
	}
	return findings
}
