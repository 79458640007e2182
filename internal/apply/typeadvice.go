package apply

import (
	"fmt"
	"sync"

	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/exprcheck"
)

// typeAdvice caches the findings of the stored resources, which the node polls every second.
type typeAdvice struct {
	mu       sync.Mutex
	findings []exprcheck.Finding
	// The findings are current until one of these is closed. resourcesChanged is nil before the first check.
	resourcesChanged, buildsChanged <-chan struct{}
}

func (a *typeAdvice) isCurrent() bool {
	select {
	case <-a.resourcesChanged:
		return false
	case <-a.buildsChanged:
		return false
	default:
		return a.resourcesChanged != nil
	}
}

// storedFindings returns the findings that are certain for the current types. The caller must not modify them.
func (tc *typeChecker) storedFindings() []exprcheck.Finding {
	a := &tc.advice
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isCurrent() {
		return a.findings
	}
	_, _, a.resourcesChanged = tc.store.Resources(resource.KindTypes) // it is closed by a change of any kind
	if tc.attached != nil {
		a.buildsChanged = tc.attached.DeploymentChanged()
	}
	a.findings = nil
	types := tc.typesWith(nil, nil, false)
	for _, d := range tc.sharedReaders(nil) {
		for _, f := range types.Check(d) {
			acceptsDuplicates := f.Type == exprcheck.ComparedAsText && f.Kind == resource.KindUnique
			if f.Fails || f.Type == exprcheck.UntypedColumn || acceptsDuplicates {
				a.findings = append(a.findings, f)
			}
		}
	}
	return a.findings
}

// maxAdvisedFindings limits the findings in the cause of one problem.
const maxAdvisedFindings = 3

// TypeProblems reports the topics whose readers conflict with their declared types.
func (tc *typeChecker) TypeProblems() (problems []health.Problem) {
	byTopic := map[string][]exprcheck.Finding{}
	for _, f := range tc.storedFindings() {
		byTopic[f.Topic] = append(byTopic[f.Topic], f)
	}
	for topic, findings := range byTopic {
		cause := findings[0].Subject()
		for _, f := range findings[1:min(len(findings), maxAdvisedFindings)] {
			cause += "; " + f.Subject()
		}
		if more := len(findings) - maxAdvisedFindings; more > 0 {
			cause += fmt.Sprintf("; and %d more", more)
		}
		problems = append(problems, health.Problem{Code: health.ExpressionMismatch, Subject: topic, Cause: cause})
	}
	return problems
}

// ConstraintWarnings describes the conflicts between a unique constraint and the declared types.
func (tc *typeChecker) ConstraintWarnings(name string) (warnings []string) {
	for _, f := range tc.storedFindings() {
		if f.Kind == resource.KindUnique && f.Name == name {
			warnings = append(warnings, f.Note())
		}
	}
	return warnings
}

// OwnerConflict describes the first conflict between an ownership's entry and the declared types, or returns "". The
// description is a sentence without its subject.
func (tc *typeChecker) OwnerConflict(entry resource.OwnedTopic) string {
	if entry.IsKeyOnly() {
		return ""
	}
	d := &resource.Declaration{Kind: resource.KindOwnership, Body: &resource.Ownership{Topics: []resource.OwnedTopic{entry}}}
	for _, f := range tc.typesWith(nil, nil, false).Check(d) {
		if f.Fails || f.IsAmbiguous {
			return f.Cause
		}
	}
	return ""
}
