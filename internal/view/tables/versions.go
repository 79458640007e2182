package tables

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
// "State versions" in ../DESIGN.md. Every function that reads a table requires the read lock.

// Version returns the table's own state version.
func (t *Table) Version() uint32 {
	if len(t.progress.Versions) > 0 {
		return t.progress.Versions[0]
	}
	return t.Def.StateVersion
}

func (t *Table) isMixed() bool { return len(t.progress.Versions) > 1 }

// HasStates reports whether the table has used a state, so that Version describes its rows.
func (t *Table) HasStates() bool { return len(t.progress.Versions) > 0 }

// AvoidsSnapshots reports whether the table's next states must be folded from the events. Commands derive new snapshots
// from stale ones, so those would undo a rebuild even after it has ended.
//
// Suppose that a snapshot has a balance of 90, and the rebuild has computed 100. The next deposit of 5 stores a
// snapshot with 95, which would replace the correct row.
func (t *Table) AvoidsSnapshots() bool {
	return t.Def.FromEvents && (!t.IsBuilt() || t.progress.SnapshotsDiffer())
}

// PreferredVersion returns t's version if it is attached, and otherwise the highest attached one. It returns nil if there
// is none. t may be nil.
func PreferredVersion(t *Table, attached []uint32) *uint32 {
	if len(attached) == 0 {
		return nil
	}
	version := slices.Max(attached)
	if t != nil && slices.Contains(attached, t.Version()) {
		version = t.Version()
	}
	return &version
}

// Selection holds the roles of a view's existing tables. A table is nil if none fits the role.
type Selection struct {
	// Serving answers queries. Current computes the wanted rows, and may be the same table. Successor computes them from
	// another attached version.
	Serving, Current, Successor *Table
	// Version and SuccessorVersion are the state versions of the last two roles, or nil if there is no requirement.
	Version, SuccessorVersion *uint32
}

// SelectTables assigns the roles to the valid tables of a view.
func (s *Set) SelectTables(want *Definition) (chosen Selection) {
	var candidates []*Table
	for _, t := range s.all {
		if t.Def.Resource != want.Resource || !t.IsValid() {
			continue
		}
		if t.Def.Serving {
			chosen.Serving = t
		}
		if t.Computes(want) && t.Def.Serving {
			candidates = slices.Insert(candidates, 0, t)
		} else if t.Computes(want) {
			candidates = append(candidates, t)
		}
	}
	deployment := want.Deployment(s.o.States)
	attached := deployment.StateVersions
	take := func(version *uint32) *Table {
		i := slices.IndexFunc(candidates, func(t *Table) bool { return t.fits(version, deployment) })
		if i < 0 {
			return nil
		}
		t := candidates[i]
		candidates = slices.Delete(candidates, i, i+1)
		return t
	}
	chosen.Version = want.Spec.StateVersion
	if chosen.Version == nil && len(attached) > 0 {
		chosen.Version = PreferredVersion(chosen.Serving, attached)
		others := slices.DeleteFunc(slices.Clone(attached), func(v uint32) bool { return v == *chosen.Version })
		chosen.SuccessorVersion = PreferredVersion(nil, others)
	}
	chosen.Current = take(chosen.Version)
	// Without handlers, as just after a restart, it is unknown whether an existing successor is still needed. A restart
	// during a rollout from version 1 to 2 would otherwise discard the table for version 2.
	if chosen.SuccessorVersion != nil || chosen.Version == nil {
		chosen.Successor = take(chosen.SuccessorVersion)
	}
	return chosen
}

// fits reports whether the table has the rows of a state version. Any table fits nil.
func (t *Table) fits(version *uint32, d entity.Deployment) bool {
	p := &t.progress
	isProvisional := p.LackedHandler || (p.Misdeclared != 0 && p.Misdeclared != d.Profiles)
	switch {
	case version == nil:
		return true
	// A provisional table is replaced only once a handler can do better. Otherwise, a rebuild that used snapshots for
	// lack of a handler would be followed by another that does the same, without end.
	case t.isMixed(), isProvisional && slices.Contains(d.StateVersions, *version):
		return false
	// It has no rows yet. A view that was applied before its first handler attached would otherwise be replaced,
	// although it can take any version.
	case len(p.Versions) == 0 && p.Errors == 0 && t.Def.Serving:
		return true
	}
	return t.Version() == *version
}

// NeedsFold reports whether a new table must be built from the events: a rebuild was requested, and the table that serves,
// which may be nil, has not shown that snapshots will do.
func NeedsFold(d *Definition, serving *Table) bool {
	if !d.Spec.WithState || d.Rebuild == "" {
		return false
	}
	if serving == nil || serving.Def.Rebuild != d.Rebuild || !serving.IsBuilt() {
		return true
	}
	p := &serving.progress
	return p.LackedHandler || (p.SnapshotsDiffer() && serving.Version() == d.StateVersion)
}

// isFromEarlierFold reports whether the fold may have changed since the table was created, on a node that refolds.
func (t *Table) isFromEarlierFold() bool {
	if !t.Plan.WithState || !t.o.States.Refolds() {
		return false
	}
	d := t.o.States.Deployment(t.Plan.Topic)
	pin := t.Def.Spec.StateVersion
	// The table is dropped at once. If it is pinned to version 1 and only version 2 is attached, nothing could compute
	// its rows again.
	canRebuild := len(d.StateVersions) > 0 && (pin == nil || slices.Contains(d.StateVersions, *pin))
	return canRebuild && !d.IsCheckingFold && d.FoldID != t.Def.FoldID
}

// AwaitsFoldCheck reports whether it is unknown if a new handler computes the same rows.
func (t *Table) AwaitsFoldCheck() bool {
	return t.o.States.Refolds() && t.Def.Deployment(t.o.States).IsCheckingFold
}

// FoldCheckReason describes a table for which AwaitsFoldCheck is true.
const FoldCheckReason = "a new handler is computing a sample of states"

// StateWarnings describes why the rows of a serving table may not match the states of the application.
func (s *Set) StateWarnings(t *Table) (all []notice.Notice) {
	if !t.Plan.WithState {
		return nil
	}
	if conflict := s.versionConflict(t); conflict != "" {
		all = append(all, notice.New(notice.MixedStateVersions, "view %s %s", t.Def.PlainName(), conflict))
	}
	// What one view has discovered about the snapshots applies to all that read them. If only one of two views of
	// account was rebuilt, the other has the wrong rows, and needs the warning most.
	isStale := func(other *Table) bool {
		return other.progress.SnapshotsDiffer() && other.Plan.Topic == t.Plan.Topic && other.Version() == t.Version()
	}
	if slices.ContainsFunc(s.all, isStale) {
		all = append(all, notice.New(notice.StaleSnapshots, "view %s: %s; increase the state version", t.Def.PlainName(), t.staleness()))
	}
	return all
}

// versionConflict describes a serving table whose state version is ambiguous or about to change, and otherwise returns "".
func (s *Set) versionConflict(t *Table) string {
	if t.isMixed() {
		return fmt.Sprintf("has rows of state versions %s until it has been built again, which needs a handler",
			listVersions(t.progress.Versions))
	}
	if t.progress.Misdeclared != 0 {
		return fmt.Sprintf("has rows from a handler that declares state version %d, but returns another; "+
			"declare the version that it returns", t.Version())
	}
	if len(t.progress.Versions) == 0 {
		return ""
	}
	const outdated = "has rows of state version %d until its table for version %d is ready"
	for _, next := range s.all {
		if pin := next.Def.Spec.StateVersion; next.Def.Resource == t.Def.Resource && pin != nil && *pin != t.Version() {
			return fmt.Sprintf(outdated, t.Version(), *pin)
		}
	}
	switch attached := t.Def.Deployment(t.o.States).StateVersions; {
	case t.Def.Spec.StateVersion != nil:
	case len(attached) > 1:
		return fmt.Sprintf("uses state version %d on this node, but handlers write versions %s; "+
			"finish the deployment, or set state_version", t.Version(), listVersions(attached))
	case len(attached) == 1 && attached[0] != t.Version():
		return fmt.Sprintf(outdated, t.Version(), attached[0])
	}
	return ""
}

func (t *Table) staleness() string {
	return fmt.Sprintf("snapshots of %s in state version %d differ from the fold of their events, and commands build on them",
		t.Plan.Topic, t.Version())
}

// Notes describes the builds of a view for its status. They do not concern queries.
func (chosen *Selection) Notes() (all []string) {
	t := chosen.Serving
	if t.progress.LackedHandler {
		all = append(all, fmt.Sprintf("view %s: the rebuild used snapshots because no handler was attached; "+
			"it is repeated when one attaches", t.Def.Name))
	}
	if t.progress.LackedHistory {
		all = append(all, fmt.Sprintf("view %s: the rebuild used the snapshots of entities whose events have been deleted "+
			"or could not be folded", t.Def.Name))
	}
	if next := chosen.Successor; next != nil && !next.IsBuilt() {
		all = append(all, fmt.Sprintf("view %s: the table for state version %d is not ready: %s",
			t.Def.Name, next.Version(), next.Reason()))
	}
	return all
}

// StateProblems returns the problems with a table's states.
func (s *Set) StateProblems(t *Table) (all []health.Problem) {
	attached := t.Def.Deployment(t.o.States).StateVersions
	var missing MissingVersionError
	if errors.As(t.Cause(), &missing) && !slices.Contains(attached, missing.Version) {
		all = append(all, health.Problem{
			Code: health.NoFittingBuild, Subject: t.Plan.Topic, Remedy: missing.remedy(),
			Cause: fmt.Sprintf("view %s waits for state version %d, which no attached build writes", t.Def.Name, missing.Version),
			// The handler may be restarting, or the view's build has stopped and the next survey will find it unused.
			Transient: len(attached) == 0 || resource.IsStartedView(t.Def.Name),
		})
	}
	if t.progress.StaleSnapshots && (len(attached) == 0 || slices.Contains(attached, t.Version())) {
		cause := fmt.Sprintf("%s (found by the rebuild of view %s)", t.staleness(), t.Def.Name)
		remedy := "check that decide does not modify the state, " +
			"increase the state version of " + t.Plan.Topic + ", deploy that build, " +
			"and then run gesta subscriptions rebuild for each table that stores its states"
		all = append(all, health.Problem{Code: health.StaleSnapshots, Subject: t.Plan.Topic, Cause: cause, Remedy: remedy})
	}
	if conflict := s.versionConflict(t); conflict != "" && t.Def.Serving {
		all = append(all, health.Problem{
			Code: health.ViewWarning, Subject: t.Def.Name, Cause: "view " + t.Def.Name + " " + conflict, Transient: true,
		})
	}
	return all
}

// MissingVersionError is the cause while a pinned view needs a state that no attached handler can compute.
type MissingVersionError struct {
	Version uint32
	Started bool // the view is a build's own, which cannot be edited
}

func (e MissingVersionError) remedy() string {
	if e.Started {
		return "start that build's handlers, or replace its processes that only query, such as a web tier"
	}
	return "start a build that writes it, change the view's state_version, or delete the view"
}

func (e MissingVersionError) Error() string {
	return fmt.Sprintf("no attached build writes state version %d (no_fitting_build); %s", e.Version, e.remedy())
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
