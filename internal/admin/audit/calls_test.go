package audit

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
)

func TestEveryCallIsClassified(t *testing.T) {
	for _, c := range admin.Calls() {
		spec, audited := auditedCalls[c.RPC]
		if audited == isExempt(c) {
			t.Errorf("%s must be either audited or exempt; see calls.go", c.RPC)
		}
		checkFields(t, c.Method.Input(), spec.target+" "+spec.request)
		checkFields(t, c.Method.Output(), spec.result)
	}
}

func checkFields(t *testing.T, m protoreflect.MessageDescriptor, names string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		switch f := m.Fields().ByName(protoreflect.Name(name)); {
		case f == nil:
			t.Errorf("%s has no field %s", m.Name(), name)
		case name == "secret", f.Kind() == protoreflect.BytesKind,
			f.Message() != nil && f.Message().Name() != "Duration" && f.Message().Name() != "ResourceEffect":
			t.Errorf("%s cannot be recorded", f.FullName())
		}
	}
}

// Otherwise any client could fill the audit log, and with it the disk's reserve.
func TestAuditedCallsRequireARule(t *testing.T) {
	for _, c := range admin.Calls() {
		_, isAudited := auditedCalls[c.RPC]
		if isAudited && (c.Permission == authz.Discover || c.Permission == authz.GetIdentity) {
			t.Errorf("every authenticated client may call %s", c.RPC)
		}
	}
}

func TestLargeRecordsAreTruncated(t *testing.T) {
	long := strings.Repeat("\x00é", 1000)
	r := record{Operation: "Erasures.Erase", Target: long, Request: Fields{"keys": slices.Repeat([]string{long}, 50)}}
	for _, limit := range []int{1 << 10, 1 << 20} {
		data := r.encode(limit)
		var got record
		if err := json.Unmarshal(data, &got); err != nil || len(data) > min(limit, maxRecordBytes) {
			t.Fatalf("%d bytes for a limit of %d: %v", len(data), limit, err)
		}
		if !got.Truncated || got.Target == "" || !strings.HasPrefix(long, got.Target) {
			t.Errorf("unexpected record %.200s", data)
		}
	}
}
