package entitycmd

import (
	"fmt"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// storedCheck finds the stored data of one entity that the candidate's types do not describe. The candidate may fold it
// correctly, but the comparisons of types and the checks of expressions do not cover it.
type storedCheck struct {
	types    *declared.Kind
	findings []finding
}

// inspect checks the events in one part of a task.
func (s *storedCheck) inspect(part *gestav1.Task) {
	for _, recorded := range part.Events {
		e := recorded.GetEvent()
		t := s.types.Events[e.GetType()][e.GetSchemaVersion()]
		if t == nil || len(e.Data) == 0 {
			continue
		}
		if e.ContentType != "" && !jsondata.IsType(e.ContentType) {
			if t.CheckProtobuf(e.Data) != declared.Fits {
				s.add(recorded, "undeclared fields or values", "")
			}
			continue
		}
		if t.Check(e.Data) == declared.Rejects {
			s.add(recorded, "values that its type does not allow", "")
		}
		for _, path := range t.Undeclared(e.Data) {
			s.add(recorded, describeUndeclared(path), path)
		}
	}
}

// describeUndeclared names only the top-level field of a path, because deeper names may have been the keys of a map.
func describeUndeclared(path string) string {
	if parent, _, isNested := strings.Cut(path, "."); isNested {
		return "undeclared fields in " + parent
	}
	return "the undeclared field " + path
}

func (s *storedCheck) add(e *gestav1.RecordedEvent, what, detail string) {
	subject := fmt.Sprintf("%s version %d is stored with %s", e.Event.Type, e.Event.SchemaVersion, what)
	isKnown := slices.ContainsFunc(s.findings, func(f finding) bool { return f.Subject == subject })
	if !isKnown && len(s.findings) < maxFindingsPerType {
		s.findings = append(s.findings, finding{Type: findingUnchecked, Subject: subject, Revision: e.Revision, Detail: detail})
	}
}
