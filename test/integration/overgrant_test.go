package integration

import (
	"context"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
)

func applyYAML(ctx context.Context, c *client.Client, text string, how ...client.ApplyOption) (notes string, err error) {
	effects, _, err := c.Apply(ctx, []client.Declarations{{Text: []byte(text)}}, how...)
	for _, e := range effects {
		notes += strings.Join(e.Notes, "\n")
	}
	return notes, err
}

// A scoped admin rule stored by an earlier release stays in force and is reported, but cannot be created again.
func TestStoredScopedAdminRule(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		const (
			head   = "kind: access\nname: team\nsubjects: [cert:team]\n"
			scoped = head + "actions: [read, admin]\ntopics: [orders]\n"
		)
		n := testcluster.StartNode(t)
		c, ctx := n.Client(), testcluster.Context(t)
		rejected := func(how string, err error) {
			t.Helper()
			if client.CodeOf(err) != client.CodeInvalid {
				t.Errorf("%s: got %v, want invalid", how, err)
			}
		}
		warnings := func() []client.AccessWarning {
			t.Helper()
			s, err := c.Access(ctx, 0)
			if err != nil {
				t.Fatal(err)
			}
			return s.Warnings
		}
		for how, options := range map[string][]client.ApplyOption{"apply": nil, "force": {client.Force()}, "dry run": {client.DryRun()}} {
			_, err := applyYAML(ctx, c, scoped, options...)
			rejected(how, err)
		}

		parsed, err := resource.Read(resource.File{Text: []byte(scoped)})
		if err != nil {
			t.Fatal(err)
		}
		stored := resource.ChangeSet{Items: []resource.Item{{Kind: resource.KindAccess, Name: "team", Spec: parsed[0].Spec}}, Salt: "x"}
		if _, _, err := n.Host().Meta().ApplyResources(ctx, stored); err != nil {
			t.Fatal(err)
		}
		if w := warnings(); len(w) != 1 || w[0].Rule != "team" || w[0].Remedy == "" {
			t.Errorf("warnings: %+v", w)
		}
		if !n.Internals().Authn.Enforcer.RulesAllow(authz.NewIdentity("cert:team"), authz.Admin, nil) {
			t.Error("the stored rule no longer grants admin")
		}
		if notes, err := applyYAML(ctx, c, scoped+"---\nkind: topic\nname: unrelated\n"); err != nil || !strings.Contains(notes, "admin") {
			t.Errorf("applying the unchanged rule with another resource: notes %q, error %v", notes, err)
		}
		_, err = applyYAML(ctx, c, strings.Replace(scoped, "cert:team", "cert:team, cert:other", 1))
		rejected("adding a subject", err)

		if _, err := applyYAML(ctx, c, head+"actions: [read]\ntopics: [orders]\n"); err != nil || len(warnings()) > 0 {
			t.Errorf("after the fix: %v, %+v", err, warnings())
		}
		_, _, err = c.RollbackResource(ctx, resource.KindAccess, "team", 0)
		rejected("rollback", err)
	})
}
