package objects_test

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestProbeFindsDefects(t *testing.T) {
	denied := memstore.Fault{Err: errs.New(errs.Forbidden, "access denied")}
	for _, test := range []struct {
		op    memstore.Op
		fault memstore.Fault
		code  errs.Code
		text  string
	}{
		{memstore.Get, denied, errs.Forbidden, "cannot read"},
		{memstore.Put, denied, errs.Forbidden, "cannot write"},
		{memstore.List, denied, errs.Forbidden, "cannot list"},
		{memstore.Delete, denied, errs.Forbidden, "would never expire"},
		{memstore.Create, denied, errs.Forbidden, "conditionally"},
		{memstore.Create, memstore.Fault{IgnoreCondition: true}, errs.Unsupported, "unsafe_no_fencing"},
		{memstore.Create, memstore.Fault{Err: errs.New(errs.Unsupported, "not implemented")}, errs.Unsupported, "unsafe_no_fencing"},
	} {
		s := memstore.New(nil)
		must(t, objects.PutMarker(t.Context(), s, "token"))
		s.Inject(func(op memstore.Op, _ string) memstore.Fault {
			if op == test.op {
				return test.fault
			}
			return memstore.Fault{}
		})
		if err := objects.Probe(t.Context(), s, "token", "1", false); errs.CodeOf(err) != test.code || !strings.Contains(err.Error(), test.text) {
			t.Errorf("with a faulty %s, Probe = %v; want %s with %q", test.op, err, test.code, test.text)
		}
		if err := objects.Probe(t.Context(), s, "token", "1", true); (err == nil) != (test.op == memstore.Create) {
			t.Errorf("with a faulty %s and no fencing, Probe = %v", test.op, err)
		}
	}
}
