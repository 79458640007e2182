package system

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/test/system/typedshop"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	// defaultRollouts take about half a minute of one core.
	defaultRollouts = 7
	longRollouts    = 150
)

var (
	rolloutCount = flag.Int("rollouts", 0, "the number of seeds of TestRollouts; the default depends on the tier")
	rolloutNodes = flag.Int("rollout-nodes", 3, "the number of nodes in TestRollouts: 1 or 3")
)

// rollout is a cluster on which builds of package typedshop replace each other.
type rollout struct {
	*system
	random *rand.Rand

	nodes []*grpc.ClientConn
	// processes lists the processes that have not been stopped, and running those of them that have become ready.
	processes, running []*typedshop.Process
	// facts has the facts that the caller has sent in each step.
	facts map[int]typedshop.Facts
	// turns counts the values that each fact has had.
	turns map[string]int
	// updates lists the commands that are sent to existing orders.
	updates []string
	// These are set once a waiver has been misused. Answers must still be right.
	reads, commands tolerance
	// disruptions has what happens in each of the next phases.
	disruptions [][]func()
}

// TestRollouts edits the types and resources of a build, follows the remedies of its rehearsal until that passes, and
// then rolls it out and back. Every call must succeed, and every answer must equal the model's.
func TestRollouts(t *testing.T) {
	testkit.Slow(t, "runs whole deployments")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // a bubble is faster on one thread
	seeds := defaultRollouts
	if *rolloutCount > 0 {
		seeds = *rolloutCount
	} else if testkit.IsLong() {
		seeds = longRollouts
	}
	waived := 0
	for seed := range seeds {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		first, edited, changes := typedshop.Generate(seed, random)
		t.Run(fmt.Sprintf("%d:%s", seed, strings.Join(changes, ",")), func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				r := startRollout(t, random)
				defer r.stop()
				r.applyOwnership(first)
				r.must(r.launch(first))
				r.exercise()
				waivers := r.correct(edited)
				if len(waivers) > 0 {
					waived++
				}
				r.updates = append(r.updates, "Expedite") // the rehearsals have seen none of its events
				r.makeCalls(first)
				if len(waivers) > 0 && seed%3 == 1 {
					r.deployCarelessly(edited, waivers)
				} else {
					r.deployAndRollBack(edited, waivers)
				}
			})
		})
	}
	t.Logf("%d of %d seeds need a waiver", waived, seeds)
	if 2*waived > seeds {
		t.Error("at least half of the seeds must need no waiver of an event or a command")
	}
}

func startRollout(t *testing.T, random *rand.Rand) *rollout {
	r := &rollout{
		system: startCluster(t, shape{nodes: *rolloutNodes, shards: 1}),
		random: random, facts: map[int]typedshop.Facts{}, turns: map[string]int{}, updates: []string{"Amend"},
	}
	r.model.Config.Builds = nil // those of the scenarios
	r.apply(backupResource, `{kind: topic, name: filler-1}`,
		`{kind: access, name: shop, subjects: ["token:shop"], topics: [customer, order, filler-1],
		  actions: [read, append, execute, serve]}`)
	r.startApplication()
	r.dialNodes()
	return r
}

func (r *rollout) stop() {
	r.stopProcesses()
	r.stopApplication()
}

// deployAndRollBack deploys a build that has passed its rehearsal with some waivers, and returns to its predecessor. It
// does what each waiver promises: it deploys readers first, or stops sending a command.
func (r *rollout) deployAndRollBack(next *typedshop.Build, waivers []string) {
	if slices.Contains(waivers, newEvent) {
		r.deployReaders(next.Readers(r.current()))
		waivers = r.approve(next)
	}
	if slices.Contains(waivers, newEvent) {
		r.fail("remedy", fmt.Errorf("an event of build %s needs a waiver, although its readers are deployed", next.Name))
	}
	previous := r.current()
	r.planDisruptions()
	r.must(r.replace(next, waivers))
	r.redeploy(previous)
	if r.random.IntN(4) == 0 {
		r.redeploy(next)
	}
}

func (r *rollout) deployReaders(readers *typedshop.Build) {
	previous := r.current()
	r.redeploy(readers)
	if r.random.IntN(4) == 0 {
		r.redeploy(previous)
		r.redeploy(readers)
	}
}

// deployCarelessly emits the waived events and sends the waived commands, and rolls back without a rehearsal.
func (r *rollout) deployCarelessly(next *typedshop.Build, waivers []string) {
	r.t.Log("the waivers are misused")
	previous := r.current()
	r.reads.mayFail = true
	r.commands.mayFail = slices.Contains(waivers, removedCommand) // otherwise the new build fits them all
	r.disruptions = [][]func(){rollingOut: {r.restartNewestProcess}}
	r.must(r.replace(next, nil))
	r.erasePerson()
	r.commands.mayFail = true
	if err := r.replace(previous, nil); err != nil {
		r.t.Logf("the rollback is refused: %v", err)
		r.reads.mayFail = false
		r.commands.mayFail = false
		r.exercise()
	}
}

// redeploy rehearses and rolls out a build that must need no edit.
func (r *rollout) redeploy(b *typedshop.Build) { r.must(r.replace(b, r.approve(b))) }

// current returns the oldest running build.
func (r *rollout) current() *typedshop.Build { return r.running[0].Build }

// replace runs a build together with the current one, and then alone. It returns the error of a refused start.
func (r *rollout) replace(next *typedshop.Build, waivers []string) error {
	previous := r.current()
	if err := r.launch(next); err != nil {
		return err
	}
	r.runPhase()
	r.stopProcess(r.running[0])
	if !slices.Contains(waivers, removedCommand) {
		r.makeCalls(previous) // a web tier outlives its handlers
	}
	r.runPhase()
	return nil
}

func (r *rollout) runPhase() {
	r.exercise()
	if len(r.disruptions) == 0 {
		return
	}
	for _, disrupt := range r.disruptions[0] {
		disrupt()
	}
	r.disruptions = r.disruptions[1:]
}

// exercise makes the calls of each running build, and checks all answers.
func (r *rollout) exercise() {
	for _, p := range r.running {
		r.makeCalls(p.Build)
	}
	r.checkAnswers()
}
