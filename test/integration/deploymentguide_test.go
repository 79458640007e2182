package integration

import (
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// guideRow is a row of the guide's table of changes.
type guideRow struct {
	change   string
	steps    string
	findings []string // what the rehearsal reports if the steps are ignored
	codes    []string // what the server reports
}

func readGuideRows(t *testing.T) (rows []guideRow) {
	page, err := os.ReadFile("../../docs/reference/start.md")
	noError(t, err)
	_, table, found := strings.Cut(string(page), "| Change | Steps | If you do not |\n|---|---|---|\n")
	if !found {
		t.Fatal("the guide has no table of changes")
	}
	table, _, _ = strings.Cut(table, "\n\n")
	outcome := regexp.MustCompile("(rehearsal )?(?:reports|with|raise) `(\\w+)`")
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		row := guideRow{change: strings.TrimSpace(cells[1]), steps: cells[2]}
		for _, match := range outcome.FindAllStringSubmatch(cells[3], -1) {
			if match[1] != "" {
				row.findings = append(row.findings, match[2])
			} else {
				row.codes = append(row.codes, match[2])
			}
		}
		rows = append(rows, row)
	}
	return rows
}

func TestDeploymentGuideHasScenarios(t *testing.T) {
	unused := maps.Clone(guideChanges)
	for _, row := range readGuideRows(t) {
		c, exists := unused[row.change]
		delete(unused, row.change)
		switch {
		case !exists:
			t.Errorf("%q has no scenario; add one to guideChanges", row.change)
		case strings.Contains(strings.ToLower(row.steps), "readers first") != (len(c.steps) == 2):
			t.Errorf("%q has %d deployments, but the guide says:%s", row.change, len(c.steps), row.steps)
		case row.codes == nil && row.findings == nil:
			t.Errorf("%q does not say how a mistake is reported", row.change)
		case (row.codes != nil && c.mistake == nil) || (row.findings != nil && c.shortcut == nil):
			t.Errorf("the scenario for %q lacks the mistake that the guide describes", row.change)
		}
	}
	for change := range unused {
		t.Errorf("%q is not in the guide", change)
	}
}

// TestDeploymentGuide deploys and rolls back each change under load, and then makes it without the guide's steps.
func TestDeploymentGuide(t *testing.T) {
	testkit.Slow(t, "starts clusters")
	for i, row := range readGuideRows(t) {
		t.Run(row.change, func(t *testing.T) {
			if i%3 != 0 {
				testkit.Long(t, "CI deploys every third change")
			}
			testcluster.Run(t, func(t *testing.T) {
				c := testcluster.New(t, "n1", "n2", "n3")
				c.Options = []node.Option{node.WithViews(viewnode.Start)}
				c.Start()
				db := c.Client()
				_, err := db.AddShard(t.Context(), 3)
				noError(t, err)
				random := rand.New(rand.NewPCG(testkit.Seed(), uint64(crc32.ChecksumIEEE([]byte(row.change)))))
				install := func(kind string, snapshotEvery int) *tillRollout {
					_, err := db.CreateTopic(t.Context(), kind, client.OnShards(1, 2))
					noError(t, err)
					return &tillRollout{t: t, nodes: c.Running(), db: db, kind: kind, snapshotEvery: snapshotEvery, random: random}
				}
				change := guideChanges[row.change]
				followGuide(install("careful", []int{1, 3, -1}[random.IntN(3)]), change.builds())
				if change.mistake != nil {
					wantWords(t, ignoreGuide(install("careless", 2), change), row.codes)
				}
			})
		})
	}
}

// followGuide deploys each build after the first, and rolls it back.
func followGuide(d *tillRollout, builds []*tillBuild) {
	d.t.Logf("snapshot interval: %d", d.snapshotEvery)
	d.model = newTillModel(builds)
	running := d.start(builds[0])
	d.startCallers(running)
	d.awaitLoad(running)
	for i, next := range builds[1:] {
		if i > 0 {
			running = d.deploy(running, builds[i])
		}
		running = d.deploy(running, next)
		running = d.deploy(running, builds[i])
	}
	running.stopCallers()
	d.model.check(d.t)
	d.nodes[0].Settle()
	if problems := d.problems(); problems != "" {
		d.t.Errorf("problems remain after the rollback:\n%s", problems)
	}
}

func ignoreGuide(d *tillRollout, change guideChange) (report string) {
	v1 := d.start(newTillBuild())
	noError(d.t, d.sendAll(v1.tillBuild, "a"))
	return change.mistake(d, v1, change)
}

func wantWords(t *testing.T, report string, words []string) {
	t.Helper()
	for _, word := range words {
		if !regexp.MustCompile(`\b` + word + `\b`).MatchString(report) {
			t.Errorf("the guide promises %s, but the report is:\n%s", word, report)
		}
	}
}

// TestDeploymentGuideRehearsals checks that a rehearsal passes each deployment and rollback of TestDeploymentGuide, and
// fails each shortcut. It runs in real time, because a candidate is a process.
func TestDeploymentGuideRehearsals(t *testing.T) {
	if change := os.Getenv("TILL_CHANGE"); change != "" {
		serveTillCandidate(t, guideChanges[change])
		return
	}
	testkit.Slow(t, "starts processes")
	n := testcluster.StartNode(t)
	db := n.Client()
	for i, row := range readGuideRows(t) {
		t.Run(row.change, func(t *testing.T) {
			d := &tillRollout{t: t, nodes: []*testcluster.Node{n}, db: db, kind: fmt.Sprint("till", i), snapshotEvery: 2}
			change := guideChanges[row.change]
			for step, b := range change.builds() {
				stop := d.mustAttach(db, b)
				noError(t, d.sendAll(b, "a"))
				if step > 0 {
					d.rehearse(row.change, step-1, 0)
				} else if change.shortcut != nil {
					wantWords(t, d.rehearse(row.change, shortcutStep, 1), row.findings)
				}
				if step < len(change.steps) {
					d.rehearse(row.change, step+1, 0)
				}
				stop()
			}
		})
	}
}

// shortcutStep selects a change's shortcut as the candidate, instead of one of its builds.
const shortcutStep = -1

// rehearse runs the test binary as the candidate, and returns the report.
func (d *tillRollout) rehearse(change string, step, wantCode int) string {
	d.t.Helper()
	timeout := testkit.Timeout.String()
	args := []string{"entities", "rehearse", "--kind", d.kind, "--timeout", timeout, "--candidate-timeout", timeout}
	for _, field := range guideChanges[change].allowChange {
		args = append(args, "--allow-change", d.kind+"."+field)
	}
	args = append(args, "--", os.Args[0], "-test.run=^TestDeploymentGuideRehearsals$")
	out, code := d.gesta([]string{"TILL_CHANGE=" + change, fmt.Sprint("TILL_STEP=", step), "TILL_KIND=" + d.kind}, args...)
	if code != wantCode || !strings.Contains(out, "1 entity") {
		d.t.Errorf("the rehearsal of step %d exits with %d, want %d:\n%s", step, code, wantCode, out)
	}
	return out
}

func serveTillCandidate(t *testing.T, change guideChange) {
	step, err := strconv.Atoi(os.Getenv("TILL_STEP"))
	noError(t, err)
	edits := []tillEdit{change.shortcut}
	if step != shortcutStep {
		edits = change.steps[:step]
	}
	db := testcluster.NewClient(t, client.Options{Addrs: []string{os.Getenv("GESTA_ADDR")}})
	noError(t, db.Serve(t.Context(), newTillBuild(edits...).service(os.Getenv("TILL_KIND"), 0)))
}
