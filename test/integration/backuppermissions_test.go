package integration

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
)

// Each call of the Backups service refuses the callers that lack its action.
func TestBackupCallsRequirePermission(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		g := newEnforcedNode(t)
		g.applyRule("observers", "subjects: [cert:observer]\nactions: [observe]\n")
		g.applyRule("operators", "subjects: [cert:operator]\nactions: [observe, operate]\n")
		g.applyRule("admins", "subjects: [cert:admin]\nactions: [admin]\n")
		g.applyRule("writers", "subjects: [cert:writer]\nactions: [read, append]\ntopics: ['*']\n")
		callers := []string{"writer", "observer", "operator", "admin"} // each may make the calls of the earlier ones
		firstAllowed := map[protoreflect.Name]string{
			"ListBackups": "observer", "ListTimelines": "observer", "PauseBackup": "operator", "ResumeBackup": "operator", "VerifyBackup": "operator",
			"DeleteTimeline": "admin", "CreateRestorePoint": "admin", "DeleteRestorePoint": "admin",
		}
		newMessage := func(d protoreflect.MessageDescriptor) any {
			m, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
			if err != nil {
				t.Fatal(err)
			}
			return m.New().Interface()
		}
		service := (&gestav1.ListBackupsRequest{}).ProtoReflect().Descriptor().ParentFile().Services().ByName("Backups")
		for i := range service.Methods().Len() {
			method := service.Methods().Get(i)
			for rank, name := range callers {
				conn := g.Gateway().AdminConn(gateway.Caller{Name: name, Addr: "192.0.2.1:1", Identity: &authz.Identity{Subject: "cert:" + name}})
				err := conn.Invoke(testcluster.Context(t), "/"+string(service.FullName())+"/"+string(method.Name()), newMessage(method.Input()), newMessage(method.Output()))
				if want := rank < slices.Index(callers, firstAllowed[method.Name()]); (errs.CodeOf(err) == errs.Forbidden) != want {
					t.Errorf("%s as %s: got %v, want a refusal: %v", method.Name(), name, err, want)
				}
			}
		}
	})
}
