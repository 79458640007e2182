package arch

import (
	"go/ast"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// kindHandlers lists the code that needs a case for each resource kind with some property. Each case has its own logic,
// so it cannot be a part of the kind's description.
var kindHandlers = []struct {
	duty    string
	paths   []string // files or directories
	applies func(*resource.Kind) bool
}{
	{
		"report its copies of events in erasure receipts",
		[]string{"internal/retention/holders"},
		func(k *resource.Kind) bool { return k.ConsumesEvents },
	},
	{
		"check that each node can use its external system",
		[]string{"internal/node/probes.go", "internal/node/logins.go"},
		(*resource.Kind).MayBeExternal,
	},
	{
		"name the command that resumes it",
		[]string{"internal/cluster/meta/autopause.go"},
		func(k *resource.Kind) bool { return k.AutoPaused },
	},
}

func TestNoKindIsForgotten(t *testing.T) {
	for _, h := range kindHandlers {
		mentioned := mentionedKinds(t, h.paths)
		for _, kind := range resource.Kinds() {
			if h.applies(resource.KindOf(kind)) && !mentioned[kind] {
				t.Errorf("kind %s needs a case in %s, to %s", kind, strings.Join(h.paths, " or "), h.duty)
			}
		}
	}
}

// mentionedKinds returns a set that contains "view" if the files use resource.KindView or resource.View, and so on.
func mentionedKinds(t *testing.T, paths []string) map[string]bool {
	mentioned := map[string]bool{}
	forEachSource(t, func(s source) {
		if s.test() || !slices.ContainsFunc(paths, func(path string) bool { return within(s.name, path) }) {
			return
		}
		for n := range ast.Preorder(s.ast) {
			selector, ok := n.(*ast.SelectorExpr)
			if !ok {
				continue
			}
			if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == "resource" {
				mentioned[strings.ToLower(strings.TrimPrefix(selector.Sel.Name, "Kind"))] = true
			}
		}
	})
	return mentioned
}

// A restored copy of a cluster must not use the original's external systems until an operator resumes it.
func TestExternalKindsAreAutoPaused(t *testing.T) {
	exceptions := map[string]string{
		resource.KindTopic:  "Meta.PauseExternal selects those that are Kafka-backed",
		resource.KindIssuer: "nodes only fetch its public keys",
	}
	for _, kind := range resource.Kinds() {
		k := resource.KindOf(kind)
		if k.MayBeExternal() && !k.AutoPaused && exceptions[kind] == "" {
			t.Errorf("kind %s uses external systems; set AutoPaused in its description, or add an exception", kind)
		}
	}
}
