package constraint_test

import (
	"fmt"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestPermissions(t *testing.T) {
	onNode(t, func(x fixture, n *testcluster.Node) {
		ctx := x.Context()
		stop := x.serve(x.db, members())
		x.accepts("a=same", "b=same")
		x.apply(uniqueEmail)
		x.await("email", "violated")
		stop()
		apply := func(caller admin.Caller, text string) error {
			q := &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(text)}}}
			_, err := gestav1.NewResourcesClient(n.Gateway().AdminConn(caller)).ApplyResources(ctx, q)
			return err
		}
		server := admin.Caller{Local: true, Identity: authz.Server()}
		_, err := n.Internals().Authn.CloseAccess(admin.WithCaller(ctx, server), &gestav1.CloseAccessRequest{Force: true})
		x.must(err)
		for i, c := range []struct {
			actions, topic  string
			manages, groups bool
		}{
			{"manage_views, read", "member", false, true},
			{"serve", "member", false, false},
			{"manage_views, serve, read", "other", false, false},
			{"manage_views, serve", "member", true, false},
		} {
			x.must(apply(server, fmt.Sprintf("{kind: access, name: r%d, subjects: ['cert:%[1]d'], actions: [observe, %s], topics: [%s]}", i, c.actions, c.topic)))
			caller := admin.Caller{Name: "app", Identity: &authz.Identity{Subject: fmt.Sprint("cert:", i)}}
			conn := n.Gateway().AdminConn(caller)
			list, err := gestav1.NewConstraintsClient(conn).ListConstraints(ctx, &gestav1.ListConstraintsRequest{})
			if err != nil || (len(list.GetConstraints()[0].GetDuplicates()) > 0) != c.groups {
				x.Errorf("%+v: got the status %v (%v)", c, list, err)
			}
			applyErr := apply(caller, uniqueEmail)
			_, deleteErr := gestav1.NewResourcesClient(conn).DeleteResource(ctx, &gestav1.DeleteResourceRequest{Kind: "unique", Name: "email"})
			want := errs.Forbidden
			if c.manages {
				want = ""
			}
			if errs.CodeOf(applyErr) != want || errs.CodeOf(deleteErr) != want {
				x.Errorf("%+v: got %v and %v", c, applyErr, deleteErr)
			}
		}
	})
}
