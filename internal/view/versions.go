package view

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
)

// This file decides which state version each table uses, and which tables a view needs while handlers come and go. See
// "State versions" in DESIGN.md. Every function that reads a table requires tableSet.mu.

// version returns the table's own state version.
func (t *table) version() uint32 {
	if len(t.progress.Versions) > 0 {
		return t.progress.Versions[0]
	}
	return t.def.StateVersion
}

func (t *table) isMixed() bool { return len(t.progress.Versions) > 1 }

// hasStates reports whether the table has used a state, so that Version describes its rows.
func (t *table) hasStates() bool { return len(t.progress.Versions) > 0 }

// avoidsSnapshots reports whether the table's next states must be folded from the events. Commands derive new snapshots
// from stale ones, so those would undo a rebuild even after it has ended.
func (t *table) avoidsSnapshots() bool {
	return t.def.FromEvents && (!t.built() || t.progress.SnapshotsDiffer())
}

// preferredVersion returns t's version if it is attached, and otherwise the highest attached one. It returns nil if there
// is none. t may be nil.
func preferredVersion(t *table, attached []uint32) *uint32 {
	if len(attached) == 0 {
		return nil
	}
	version := slices.Max(attached)
	if t != nil && slices.Contains(attached, t.version()) {
		version = t.version()
	}
	return &version
}

// selection holds the roles of a view's existing tables. A table is nil if none fits the role.
type selection struct {
	// serving answers queries. current computes the wanted rows, and may be the same table. successor computes them from
	// another attached version.
	serving, current, successor *table
	// version and successorVersion are the state versions of the last two roles, or nil if there is no requirement.
	version, successorVersion *uint32
}

// selectTables assigns the roles to the valid tables of a view.
func (s *tableSet) selectTables(want *definition) (chosen selection) {
	var candidates []*table
	for _, t := range s.all {
		if t.def.Resource != want.Resource || !t.isValid() {
			continue
		}
		if t.def.Serving {
			chosen.serving = t
		}
		if t.needsRepair() {
			continue
		}
		if t.computes(want) && t.def.Serving {
			candidates = slices.Insert(candidates, 0, t)
		} else if t.computes(want) {
			candidates = append(candidates, t)
		}
	}
	deployment := want.deployment(s.o.States)
	attached := deployment.StateVersions
	take := func(version *uint32) *table {
		i := slices.IndexFunc(candidates, func(t *table) bool { return t.fits(version, deployment) })
		if i < 0 {
			return nil
		}
		t := candidates[i]
		candidates = slices.Delete(candidates, i, i+1)
		return t
	}
	chosen.version = want.Spec.StateVersion
	if chosen.version == nil && len(attached) > 0 {
		chosen.version = preferredVersion(chosen.serving, attached)
		others := slices.DeleteFunc(slices.Clone(attached), func(v uint32) bool { return v == *chosen.version })
		chosen.successorVersion = preferredVersion(nil, others)
	}
	chosen.current = take(chosen.version)
	// Without handlers, as just after a restart, it is unknown whether an existing successor is still needed.
	if chosen.successorVersion != nil || chosen.version == nil {
		chosen.successor = take(chosen.successorVersion)
	}
	return chosen
}

// fits reports whether the table has the rows of a state version. Any table fits nil.
func (t *table) fits(version *uint32, d entity.Deployment) bool {
	p := &t.progress
	isProvisional := p.LackedHandler || (p.Inferred && !d.HasLegacyNodes) || (p.Misdeclared != 0 && p.Misdeclared != d.Profiles)
	switch {
	case version == nil:
		return true
	case t.isMixed(), isProvisional && slices.Contains(d.StateVersions, *version):
		return false
	case len(p.Versions) == 0 && p.Errors == 0 && t.def.Serving: // it has no rows yet
		return true
	}
	return t.version() == *version
}

// needsFold reports whether a new table must be built from the events: a rebuild was requested, and the table that serves,
// which may be nil, has not shown that snapshots will do.
func needsFold(d *definition, serving *table) bool {
	if !d.Spec.WithState || d.Rebuild == "" {
		return false
	}
	if serving == nil || serving.def.Rebuild != d.Rebuild || !serving.built() {
		return true
	}
	p := &serving.progress
	return p.LackedHandler || (p.SnapshotsDiffer() && serving.version() == d.StateVersion)
}

// isFromEarlierFold reports whether the fold may have changed since the table was created, on a node that refolds.
func (t *table) isFromEarlierFold() bool {
	if !t.plan.WithState || !t.o.States.Refolds() {
		return false
	}
	d := t.o.States.Deployment(t.plan.Topic)
	pin := t.def.Spec.StateVersion
	canRebuild := len(d.StateVersions) > 0 && (pin == nil || slices.Contains(d.StateVersions, *pin))
	return canRebuild && !d.IsCheckingFold && d.FoldID != t.def.FoldID
}

// awaitsFoldCheck reports whether it is unknown if a new handler computes the same rows.
func (t *table) awaitsFoldCheck() bool {
	return t.o.States.Refolds() && t.def.deployment(t.o.States).IsCheckingFold
}

const foldCheckReason = "a new handler is computing a sample of states"

// stateWarnings describes why the rows of a serving table may not match the states of the application.
func (s *tableSet) stateWarnings(t *table) (all []notice.Notice) {
	if !t.plan.WithState {
		return nil
	}
	if conflict := s.versionConflict(t); conflict != "" {
		all = append(all, notice.New(notice.MixedStateVersions, "view %s %s", t.def.plainName(), conflict))
	}
	// What one view has discovered about the snapshots applies to all that read them.
	isStale := func(other *table) bool {
		return other.progress.SnapshotsDiffer() && other.plan.Topic == t.plan.Topic && other.version() == t.version()
	}
	if slices.ContainsFunc(s.all, isStale) {
		all = append(all, notice.New(notice.StaleSnapshots, "view %s: %s; increase the state version", t.def.plainName(), t.staleness()))
	}
	return all
}

// versionConflict describes a serving table whose state version is ambiguous or about to change, and otherwise returns "".
func (s *tableSet) versionConflict(t *table) string {
	if t.isMixed() {
		return fmt.Sprintf("has rows of state versions %s until it has been built again, which needs a handler",
			listVersions(t.progress.Versions))
	}
	if t.progress.Misdeclared != 0 {
		return fmt.Sprintf("has rows from a handler that declares state version %d, but returns another; "+
			"declare the version that it returns", t.version())
	}
	if len(t.progress.Versions) == 0 {
		return ""
	}
	const outdated = "has rows of state version %d until its table for version %d is ready"
	for _, next := range s.all {
		if pin := next.def.Spec.StateVersion; next.def.Resource == t.def.Resource && pin != nil && *pin != t.version() {
			return fmt.Sprintf(outdated, t.version(), *pin)
		}
	}
	switch attached := t.def.deployment(t.o.States).StateVersions; {
	case t.def.Spec.StateVersion != nil:
	case len(attached) > 1:
		return fmt.Sprintf("uses state version %d on this node, but handlers write versions %s; "+
			"finish the deployment, or set state_version", t.version(), listVersions(attached))
	case len(attached) == 1 && attached[0] != t.version():
		return fmt.Sprintf(outdated, t.version(), attached[0])
	}
	return ""
}

func (t *table) staleness() string {
	return fmt.Sprintf("snapshots of %s in state version %d differ from the fold of their events, and commands build on them",
		t.plan.Topic, t.version())
}

// notes describes the builds of a view for its status. They do not concern queries.
func (chosen *selection) notes() (all []string) {
	t := chosen.serving
	if t.progress.LackedHandler {
		all = append(all, fmt.Sprintf("view %s: the rebuild used snapshots because no handler was attached; "+
			"it is repeated when one attaches", t.def.Name))
	}
	if t.progress.LackedHistory {
		all = append(all, fmt.Sprintf("view %s: the rebuild used the snapshots of entities whose events have been deleted "+
			"or could not be folded", t.def.Name))
	}
	if next := chosen.successor; next != nil && !next.built() {
		all = append(all, fmt.Sprintf("view %s: the table for state version %d is not ready: %s",
			t.def.Name, next.version(), next.reason()))
	}
	return all
}

// stateProblems returns the problems with a table's states.
func (s *tableSet) stateProblems(t *table) (all []health.Problem) {
	attached := t.def.deployment(t.o.States).StateVersions
	var missing missingVersionError
	if errors.As(t.cause(), &missing) && !slices.Contains(attached, missing.version) {
		all = append(all, health.Problem{
			Code: health.NoFittingBuild, Subject: t.plan.Topic, Remedy: missing.remedy(),
			Cause: fmt.Sprintf("view %s waits for state version %d, which no attached build writes", t.def.Name, missing.version),
			// The handler may be restarting, or the view's build has stopped and the next survey will find it unused.
			Transient: len(attached) == 0 || resource.IsStartedView(t.def.Name),
		})
	}
	if t.progress.StaleSnapshots && (len(attached) == 0 || slices.Contains(attached, t.version())) {
		cause := fmt.Sprintf("%s (found by the rebuild of view %s)", t.staleness(), t.def.Name)
		remedy := "check that decide does not modify the state, " +
			"increase the state version of " + t.plan.Topic + ", deploy that build, " +
			"and then run gesta subscriptions rebuild for each table that stores its states"
		all = append(all, health.Problem{Code: health.StaleSnapshots, Subject: t.plan.Topic, Cause: cause, Remedy: remedy})
	}
	if conflict := s.versionConflict(t); conflict != "" && t.def.Serving {
		all = append(all, health.Problem{
			Code: health.ViewWarning, Subject: t.def.Name, Cause: "view " + t.def.Name + " " + conflict, Transient: true,
		})
	}
	return all
}

// missingVersionError is the cause while a pinned view needs a state that no attached handler can compute.
type missingVersionError struct {
	version uint32
	started bool // the view is a build's own, which cannot be edited
}

func (e missingVersionError) remedy() string {
	if e.started {
		return "start that build's handlers, or replace its processes that only query, such as a web tier"
	}
	return "start a build that writes it, change the view's state_version, or delete the view"
}

func (e missingVersionError) Error() string {
	return fmt.Sprintf("no attached build writes state version %d (no_fitting_build); %s", e.version, e.remedy())
}

// listVersions formats at least two versions for a message.
func listVersions(versions []uint32) string {
	var texts []string
	for _, v := range slices.Sorted(slices.Values(versions)) {
		texts = append(texts, strconv.FormatUint(uint64(v), 10))
	}
	last := len(texts) - 1
	return strings.Join(texts[:last], ", ") + " and " + texts[last]
}
