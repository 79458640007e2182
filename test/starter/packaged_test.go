//go:build unix

package starter

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestPackaged tests the projects that install from built packages.
func TestPackaged(t *testing.T) {
	t.Parallel()
	packages := buildPackages(t)

	t.Run("python", func(t *testing.T) {
		t.Parallel()
		p := newProject(t, "python", packages)
		p.run("python3 -m venv .venv")
		p.run(`.venv/bin/pip install --no-compile -c "$PINS" -r requirements.txt`, "PINS="+root+"/sdk/python/requirements-dev.txt")
		p.run(".venv/bin/pytest") // without activating the environment, as an editor does
		p.addToPath(filepath.Join(p.dir, ".venv", "bin"))
		p.run("ruff check && ruff format --check && mypy")

		app := p.startDev("UVICORN_PORT")
		app.checkRoutes()
		p.checkReload(app, "app.py")
		app.interrupt()

		p.checkDeployment("python", "uvicorn app:app", "UVICORN_PORT", func() {
			p.edit("tickets.py", "    sold: ", "    sold_at: ")
			p.edit("tickets.py", " sold=", " sold_at=")
			p.edit("tickets.py", "state_version=1", "state_version=2")
			p.edit("resources.yaml", " sold]", " sold_at]")
		})
	})

	t.Run("production checklist", func(t *testing.T) {
		t.Parallel()
		p := newProject(t, "python", packages)
		p.run("python3 -m venv .venv")
		p.run(`.venv/bin/pip install --no-compile -c "$PINS" -r requirements.txt`, "PINS="+root+"/sdk/python/requirements-dev.txt")
		p.addToPath(filepath.Join(p.dir, ".venv", "bin"))
		p.followChecklist()
	})

	t.Run("typescript linters", func(t *testing.T) {
		t.Parallel()
		newProject(t, "typescript", packages).run("npm install --prefer-offline --no-audit --no-fund && npm run lint")
	})

	t.Run("typescript", func(t *testing.T) {
		testkit.Long(t, "CI runs the Python template")
		t.Parallel()
		p := newProject(t, "typescript", packages)
		p.run("npm install --prefer-offline --no-audit --no-fund")
		p.run("npm test")

		app := p.startDev("PORT")
		app.checkRoutes()
		p.checkReload(app, "src/routes.ts")
		app.interrupt()

		p.addToPath(filepath.Join(p.dir, "node_modules", ".bin"))
		p.checkDeployment("typescript", "npm start", "PORT", func() {
			p.edit("src/tickets.ts", " sold: ", " soldAt: ")
			p.edit("src/tickets.ts", "stateVersion: 1", "stateVersion: 2")
			p.edit("resources.yaml", " sold]", " sold: state.soldAt]")
		})
	})
}

// checkReload checks that an edit of the file with the routes, and then an edit of the resources, each take effect.
func (p *project) checkReload(app *application, routes string) {
	p.t.Helper()
	lists := func(column string) func() bool {
		return func() bool {
			_, body := app.request("GET", "/tickets", "")
			return strings.Contains(body, `"`+column+`":`)
		}
	}
	p.edit(routes, "select key, seat, cents, status", "select *")
	app.await("the edited query", lists("sold"))
	p.edit("resources.yaml", "[seat, ", "[seat, place: state.seat, ")
	app.await("the new column", lists("place"))
}

var rehearsalCommand = regexp.MustCompile(`(?m)^.*\bentities rehearse .*$`)

// checkDeployment follows the section "Deploy a change" of a language's tutorial. rename makes its edits.
func (p *project) checkDeployment(language, start, portVariable string, rename func()) {
	p.t.Helper()
	addr := "GESTA_ADDR=" + testkit.FreeAddr(p.t)
	p.start(`gesta serve --grpc "$GESTA_ADDR" --http `+testkit.FreeAddr(p.t), addr).awaitOutput("ready")
	old := p.startApplication(start, portVariable, addr)
	if status, body := old.request("POST", "/tickets/t-1", sale); status != 201 {
		p.t.Fatalf("a sale returned %d %s; want 201", status, body)
	}

	rename()
	rehearsals := rehearsalCommand.FindAllString(readFile(p.t, root+"/docs/getting-started/"+language+".md"), -1)
	if len(rehearsals) != 2 {
		p.t.Fatalf("the tutorial has the rehearsals %q; want two", rehearsals)
	}
	for i := range rehearsals { // on a busy machine, Maven takes longer to start than the default allows
		rehearsals[i] = strings.Replace(rehearsals[i], " rehearse ", " rehearse --candidate-timeout "+testkit.StartTimeout.String()+" ", 1)
	}
	if out, err := p.command(rehearsals[0], addr).CombinedOutput(); err == nil || !strings.Contains(string(out), "--allow-change") {
		p.t.Errorf("%s: %v; want a request for --allow-change:\n%s", rehearsals[0], err, out)
	}
	p.run(rehearsals[1], addr)

	next := p.startApplication(start, portVariable, addr)
	old.interrupt()
	if _, body := next.request("GET", "/tickets", ""); !strings.Contains(body, "t-1") {
		p.t.Errorf("the new build lists %s; want t-1", body)
	}
}
