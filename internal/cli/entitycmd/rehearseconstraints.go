package entitycmd

import (
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/constraint"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// addConstraints records the unique constraints that a build will have. The server has tried them only on a sample of
// the running build's states. It records none while the server requires an edit, which they would only repeat.
func (s *startChecks) addConstraints(d *gestav1.BuildDeclaration, findings []*gestav1.BuildFinding) error {
	requiresEdit := func(f *gestav1.BuildFinding) bool { return f.Fails && f.Waiver == "" && f.Type != findingSkipped }
	if !d.Serves || slices.ContainsFunc(findings, requiresEdit) {
		return nil
	}
	var files []resource.File
	for _, f := range d.Files {
		files = append(files, resource.File{Name: f.Name, Text: f.Text})
	}
	all, err := resource.Read(files...)
	if err != nil {
		return err
	}
	for _, r := range all {
		isSkipped := func(f *gestav1.BuildFinding) bool {
			return f.Type == findingSkipped && strings.HasPrefix(f.Subject, r.Kind+" "+r.Name+" ")
		}
		u, isConstraint := r.Body.(*resource.Unique)
		if isConstraint && !slices.ContainsFunc(findings, isSkipped) {
			stored := resource.Resource{Kind: r.Kind, Name: r.Name, Versions: []resource.Version{{Spec: r.Spec}}}
			s.constraints[u.Topic] = append(s.constraints[u.Topic], constraint.NewSet(stored))
		}
	}
	return nil
}

// checkConstraints returns a finding for each constraint that would fail an entity's commands. served may be nil. A
// failure on that state alone does not fail the rehearsal, because the candidate may be the repair.
func (r *kindRehearsal) checkConstraints(key string, candidate, served *gestav1.EntityState) (findings []finding) {
	if len(r.constraints) == 0 {
		return nil
	}
	next, running := r.forExpressions(candidate), r.forExpressions(served)
	if next == nil || (served != nil && running == nil) { // the server may have descriptors for the topic
		const subject = "the unique constraints read a state that the candidate does not describe"
		return []finding{{Type: findingUnchecked, Subject: subject}}
	}
	for _, set := range r.constraints {
		f := finding{Type: findingConstraint}
		_, err := set.Claims([]byte(key), next)
		if err == nil && running != nil {
			f = finding{Type: findingUnchecked, Subject: "the running build's commands may fail: "}
			_, err = set.Claims([]byte(key), running)
		}
		if err != nil {
			f.Subject += errs.As(err).Message
			findings = append(findings, f)
		}
	}
	return findings
}

// forExpressions returns a state as expressions read it, or nil if it is nil or has no JSON form.
func (r *kindRehearsal) forExpressions(s *gestav1.EntityState) *event.Payload {
	if s == nil {
		return nil
	}
	if s.ContentType == "" || jsondata.IsType(s.ContentType) {
		return &event.Payload{Data: s.Data}
	}
	if text, ok := r.messages.DecodeForExpressions(s.Type, s.Data); ok {
		return &event.Payload{Data: text}
	}
	return nil
}
