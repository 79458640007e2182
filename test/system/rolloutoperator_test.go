package system

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/test/system/typedshop"
	"github.com/gesta-db/gesta/test/testcluster"
)

// The phases of a rollout and its rollback.
const (
	rollingOut = iota
	rolledOut
	rollingBack
	rolledBack
	phaseCount
)

func (r *rollout) dialNodes() {
	for _, conn := range r.nodes {
		r.must(conn.Close())
	}
	r.nodes = nil
	for _, n := range r.cluster.Running() {
		r.nodes = append(r.nodes, testcluster.DialGRPC(r.t, n.Config.GRPC))
	}
}

// withToken returns the context for a call without a client. A build needs an administrator's token for its sinks.
func (r *rollout) withToken() context.Context {
	return metadata.AppendToOutgoingContext(r.t.Context(), "authorization", "Bearer "+adminToken)
}

func (r *rollout) applyOwnership(b *typedshop.Build) {
	r.apply(b.ResourcesOf(typedshop.Ownership)[0].Document())
}

// launch starts a process on a random node, and returns the error if it is refused. The running builds make calls after
// each of its steps.
func (r *rollout) launch(b *typedshop.Build) error {
	r.t.Logf("step %d: build %s starts", r.model.Step, b.Name)
	first := r.random.IntN(len(r.nodes))
	p := typedshop.Start(r.withToken(), b, slices.Concat(r.nodes[first:], r.nodes[:first]))
	r.processes = append(r.processes, p)
	r.awaitProcess(p, "applied", p.IsApplied)
	r.registerThroughEachBuild()
	if p.IsApplied() {
		p.Attach()
	}
	r.awaitProcess(p, "attached", p.IsAttached)
	r.registerThroughEachBuild()
	r.awaitProcess(p, "ready", p.IsReady)
	if err := p.Err(); err != nil {
		r.stopProcess(p)
		return fmt.Errorf("the start of build %s has failed: %w", b.Name, err)
	}
	r.running = append(r.running, p)
	return nil
}

// awaitProcess waits until a process has reached a state, or has been refused.
func (r *rollout) awaitProcess(p *typedshop.Process, state string, hasReached func() bool) {
	r.t.Helper()
	r.await("start", func() error {
		if p.Err() == nil && !hasReached() {
			return fmt.Errorf("build %s is not %s", p.Build.Name, state)
		}
		return nil
	})
}

func (r *rollout) stopProcess(p *typedshop.Process) {
	r.t.Logf("step %d: build %s stops", r.model.Step, p.Build.Name)
	p.Stop()
	isStopped := func(other *typedshop.Process) bool { return other == p }
	r.processes = slices.DeleteFunc(r.processes, isStopped)
	r.running = slices.DeleteFunc(r.running, isStopped)
}

// stopProcesses stops all processes, and returns their builds.
func (r *rollout) stopProcesses() (builds []*typedshop.Build) {
	for _, p := range slices.Clone(r.processes) {
		r.stopProcess(p)
		builds = append(builds, p.Build)
	}
	return builds
}

// planDisruptions assigns a restart, a crash, an erasure and a restore to the phases of the next rollout and rollback.
func (r *rollout) planDisruptions() {
	r.disruptions = make([][]func(), phaseCount)
	plan := func(from, to int, disrupt func()) (phase int) {
		phase = from + r.random.IntN(to-from+1)
		r.disruptions[phase] = append(r.disruptions[phase], disrupt)
		return phase
	}
	pointPhase := rollingOut
	if r.random.IntN(3) == 0 {
		r.addPoint() // it has neither the types nor the resources of the new build
	} else {
		pointPhase = plan(rollingOut, rollingBack, r.addPoint)
	}
	plan(rollingOut, rollingBack, r.restartOldestProcess)
	plan(rollingOut, rolledBack, r.crashNode)
	plan(rolledOut, rolledBack, r.erasePerson)
	plan(pointPhase, rolledBack, r.restorePoint)
}

func (r *rollout) restartOldestProcess() {
	b := r.current()
	r.stopProcess(r.running[0])
	if len(r.running) > 0 {
		r.exercise()
	}
	r.must(r.launch(b))
	slices.Reverse(r.running) // its build is still the older one
	r.exercise()
}

// restartNewestProcess makes the server place the new build's orders again, with only their stored events to go by.
func (r *rollout) restartNewestProcess() {
	p := r.running[len(r.running)-1]
	for range 3 { // so that some of the keys prefer the other process
		r.makeCalls(p.Build)
	}
	r.stopProcess(p)
	r.must(r.launch(p.Build))
	for _, key := range slices.Sorted(maps.Keys(r.model.Orders())) {
		r.update(r.current(), key, "Amend")
	}
	r.checkAnswers()
}

func (r *rollout) crashNode() {
	name := nodeNames[r.random.IntN(r.shape.nodes)]
	r.t.Logf("step %d: node %s crashes", r.model.Step, name)
	r.cluster.Crash(name)
	r.resetConnectors(r.cluster.Node(name))
	r.cluster.Launch(name)
	r.awaitBackup()
	for _, p := range r.running {
		r.awaitProcess(p, "ready again", p.IsReady)
	}
	r.exercise()
}

func (r *rollout) erasePerson() {
	person := people[r.random.IntN(len(people))]
	r.t.Logf("step %d: %s is erased", r.model.Step, person)
	r.model.Advance(func() { r.model.EraseOwner(person, true) })
	r.eraseOwner(person, true)
	r.checkErasures()
}

func (r *rollout) addPoint() {
	r.model.Advance(r.model.CreatePoint)
	r.createPoint()
}

// restorePoint restores the only point, and starts the builds that were running before the restore.
func (r *rollout) restorePoint() {
	builds := r.stopProcesses()
	point := r.model.Backup.Points[0]
	r.t.Logf("step %d: step %d is restored", r.model.Step, point.Step)
	r.model.Advance(func() { r.model.Restore(point) })
	r.restoreFirstNode(false, 0)
	r.joinOtherNodes()
	r.dialNodes()
	for _, b := range builds {
		r.must(r.launch(b))
	}
	ctx := r.t.Context()
	r.must(r.admin.ResumeBackup(ctx, backupName, false))
	for _, sink := range r.current().ResourcesOf(typedshop.Sink) {
		r.must(r.admin.ResumeSubscription(ctx, sink.Name))
	}
	r.checkErasures()
	r.exercise()
}
