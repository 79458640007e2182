//go:build unix

package starter

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// installGo returns a project whose dependencies are installed. Its commands inherit GOFLAGS, so they find most
// packages in the build cache.
func installGo(t *testing.T, source string) *project {
	t.Helper()
	p := newProject(t, "go", source)
	if mod := p.read("go.mod"); !strings.Contains(mod, "\nreplace github.com/gesta-db/gesta => ") {
		t.Fatalf("go.mod would fetch the SDK from a proxy:\n%s", mod)
	}
	p.installFromClone("go test ./...")
	return p
}

func TestGoLinters(t *testing.T) {
	t.Parallel()
	p := installGo(t, root)
	if strings.Contains(p.run("go list -deps -test ./..."), "github.com/gesta-db/gesta/internal/") {
		t.Fatal("the project imports the server, which takes minutes to compile")
	}
	if out := p.run("gofmt -l . && go vet ./..."); out != "" {
		t.Errorf("the linters report:\n%s", out)
	}
}

func TestGo(t *testing.T) {
	testkit.Long(t, "CI runs the Python template")
	t.Parallel()
	p := installGo(t, root)
	if out := p.run("go test -vet=off -v ./..."); strings.Count(out, "--- PASS") != 2 {
		t.Errorf("want two passing tests:\n%s", out)
	}

	app := p.startDev("PORT")
	app.checkRoutes()
	app.interrupt()

	p.checkDeployment("entities", "go run .", "PORT", func() {
		p.edit("ticket.go", `json:"sold"`, `json:"sold_at"`)
		p.edit("ticket.go", "StateVersion: 1", "StateVersion: 2")
		p.edit("resources.yaml", " sold]", " sold_at]")
	})
}

func TestGoFromGitURL(t *testing.T) {
	testkit.Long(t, "clones the repository")
	t.Parallel()
	installGo(t, "file://"+root).run("go test -vet=off ./...")
}
