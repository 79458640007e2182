package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestViewThatIsUsedAgainIsNotDeleted(t *testing.T) {
	const revived, unused = "v@000000000001", "v@000000000002"
	s := &state{Index: 7}
	for _, name := range []string{revived, unused} {
		s.setResource(resource.Resource{Kind: resource.KindView, Name: name, Versions: []resource.Version{{Spec: []byte("{}")}}})
	}
	start := resource.ViewUseChange{Name: revived, Services: map[string]resource.UseState{"a": resource.UseStarting}}
	if err := s.changeViewUse([]resource.ViewUseChange{start}); err != nil || s.ResourceVersion != 0 {
		t.Fatalf("got %v and resource version %d, want success without a new version", err, s.ResourceVersion)
	}
	err := s.changeViewUse([]resource.ViewUseChange{{Name: unused, Delete: true}, {Name: revived, Delete: true}})
	if errs.CodeOf(err) != errs.Conflict || s.Resources.Len() != 2 {
		t.Errorf("got %v and %d views, want a conflict that deletes none", err, s.Resources.Len())
	}
}
