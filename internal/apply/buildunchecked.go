package apply

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
	decltypes "github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// uncheckedFindings lists the risks of a prepared plan that a rehearsal can neither confirm nor exclude.
func (p *buildPlan) uncheckedFindings() (findings []*gestav1.BuildFinding) {
	if !p.appliesShared() {
		return nil
	}
	for i := range p.hello.Kinds {
		k := &p.hello.Kinds[i]
		receivesActions := slices.ContainsFunc(p.hello.Kinds, func(sender entity.KindConfig) bool {
			return slices.Contains(sender.Sends, k.Name)
		})
		for _, running := range p.Runtime.Builds(k.Name) {
			findings = append(findings, uncheckedConversion(k, running)...)
			if receivesActions {
				findings = append(findings, uncheckedActions(k.Types, running)...)
			}
		}
	}
	return slices.Concat(findings, p.uncheckedMigrations(), p.uncheckedEnforcement(), p.uncheckedConstraints())
}

func newUnchecked(kind, subject, remedy string) *gestav1.BuildFinding {
	return &gestav1.BuildFinding{Type: evolution.FindingUnchecked, Kind: kind, Subject: subject, Remedy: remedy}
}

// uncheckedConversion reports that a build converts the snapshots of a running one, with a type that it does not declare.
func uncheckedConversion(k *entity.KindConfig, running decltypes.Build) []*gestav1.BuildFinding {
	version := running.Kind.StateVersion
	if version == k.Version || !slices.Contains(k.States.Versions, version) {
		return nil
	}
	subject := fmt.Sprintf("the candidate converts state version %d, which is tested only on the stored snapshots", version)
	return []*gestav1.BuildFinding{newUnchecked(k.Name, subject, "")}
}

// uncheckedActions reports the commands that a build accepts and a running one does not. Unlike a caller, a timer or an
// action outlives the rollback of the build that has created it.
func uncheckedActions(k *decltypes.Kind, running decltypes.Build) (findings []*gestav1.BuildFinding) {
	const remedy = "if they do, send it only from the next deployment, or they cannot be delivered after a rollback"
	if running.Kind.Commands == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(k.Commands)) {
		what := "command " + name
		if accepted, exists := running.Kind.Commands[name]; exists {
			added := decltypes.Unaccepted(k.Commands[name], accepted)
			if len(added) == 0 {
				continue
			}
			what = evolution.Summarize(added, decltypes.Difference.String) + " in " + what
		}
		subject := fmt.Sprintf("timers or actions may send %s, which the running %s does not accept", what, running.Name)
		findings = append(findings, newUnchecked(k.Name, subject, remedy))
	}
	return findings
}

// uncheckedConstraints reports the changed constraints on the topics whose entities a rehearsal does not fold.
func (p *buildPlan) uncheckedConstraints() (findings []*gestav1.BuildFinding) {
	for _, d := range p.changed {
		u, isConstraint := d.Body.(*resource.Unique)
		if isConstraint && p.kind(u.Topic) == nil {
			subject := fmt.Sprintf("unique %s is tried only on the latest entities of %s", d.Name, u.Topic)
			findings = append(findings, newUnchecked("", subject, "declare it in the build that serves them"))
		}
	}
	return findings
}

// uncheckedMigrations reports the migrations that the plan changes, since a rehearsal folds with the stored ones.
func (p *buildPlan) uncheckedMigrations() (findings []*gestav1.BuildFinding) {
	for _, d := range p.changed {
		next, isSchema := d.Body.(*resource.EventSchema)
		if !isSchema || p.kind(next.Topic) == nil {
			continue
		}
		stored := &resource.EventSchema{}
		if versions := p.server.storedVersions(d); len(versions) > 0 {
			stored = versions[0].Body.(*resource.EventSchema)
		}
		if !slices.Equal(stored.Aliases, next.Aliases) || !reflect.DeepEqual(migrationsOf(stored), migrationsOf(next)) {
			subject := "the entities were folded without the new aliases and migrations of schema " + d.Name
			findings = append(findings, newUnchecked(next.Topic, subject, "apply the schema, and rehearse again"))
		}
	}
	return findings
}

// migrationsOf returns a schema's migrations by their target versions.
func migrationsOf(s *resource.EventSchema) map[string]*resource.Migration {
	migrations := map[string]*resource.Migration{}
	for number, v := range s.Versions {
		if v.Migrate != nil {
			migrations[number] = v.Migrate
		}
	}
	return migrations
}

// uncheckedEnforcement reports the enforced schemas of the build's events, if they or the build's types change. A schema
// is often deliberately narrower than the type, so a comparison would prove nothing.
func (p *buildPlan) uncheckedEnforcement() (findings []*gestav1.BuildFinding) {
	affected := p.changed
	if p.hasNewTypes {
		affected = slices.Concat(p.changed, p.server.storedResources(p.changed, resource.KindSchema))
	}
	for _, d := range affected {
		s, isSchema := d.Body.(*resource.EventSchema)
		if isSchema && s.Mode == resource.Enforce && p.kind(s.Topic) != nil {
			subject := fmt.Sprintf("schema %s may reject the %s events that a build emits", d.Name, s.Type)
			findings = append(findings, newUnchecked(s.Topic, subject, ""))
		}
	}
	return findings
}
