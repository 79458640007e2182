package meta

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
)

// PauseExternal pauses everything that connects to external systems: subscriptions, sources, Kafka-backed topics and
// backups. It sets Resource.AutoPaused, except where an operator had already paused the resource. It also pauses
// timers.
func (m *Meta) PauseExternal(ctx context.Context) error {
	if err := m.autoPauseTimers(ctx); err != nil {
		return err
	}
	p, backed := pause{On: true, Auto: true}, m.KafkaBackedTopics()
	all, _, _ := m.Resources("")
	for i := range all {
		r := &all[i]
		_, isBacked := backed[r.Name]
		if !r.Paused && (resource.KindOf(r.Kind).AutoPaused || r.Kind == resource.KindTopic && isBacked) {
			p.Refs = append(p.Refs, refOf(r))
		}
	}
	if len(p.Refs) == 0 {
		return nil
	}
	return m.propose(ctx, command{Pause: &p})
}

// RetentionTopics returns the topics that have a retention policy, either those whose policy is paused or the others.
func (m *Meta) RetentionTopics(paused bool) (names []string) {
	for _, r := range m.state.Load().Resources.Range(ref{Kind: resource.KindTopic}.key(), "") {
		if s := r.Retention; s != nil && s.Paused == paused {
			names = append(names, r.Name)
		}
	}
	return names
}

// PauseRetention pauses or resumes the retention policies of topics.
func (m *Meta) PauseRetention(ctx context.Context, topics []string, on bool) error {
	if len(topics) == 0 {
		return nil
	}
	p := pause{On: on, Retention: true}
	for _, name := range topics {
		p.Refs = append(p.Refs, ref{resource.KindTopic, name})
	}
	return m.propose(ctx, command{Pause: &p})
}

// ResumeRetention resumes the paused retention policy of a topic, or of all topics if name is empty. It returns the
// topics that were paused.
func (m *Meta) ResumeRetention(ctx context.Context, name string) (resumed []string, err error) {
	if err := m.Refresh(ctx); err != nil {
		return nil, err
	}
	resumed = slices.DeleteFunc(m.RetentionTopics(true), func(topic string) bool { return name != "" && topic != name })
	return resumed, m.PauseRetention(ctx, resumed, false)
}

// pauseRetention sets the pause state of a topic's retention policy, if it has one. It does not modify the previous
// RetentionState, which earlier states share.
func pauseRetention(r *resource.Resource, on bool) {
	if r.Retention != nil {
		next := *r.Retention
		next.Paused, r.Retention = on, &next
	}
}

// PauseWarnings counts what a recovery, a restore or --paused has paused, and names the commands that resume it. It
// reports paused timers regardless of the cause. It also warns if no backup is running, provided that the cluster has a
// backup or is still recovering. The warnings contain no resource names, because readiness checks need no credentials.
func (m *Meta) PauseWarnings() (warnings []string) {
	autoPaused, backups, running := map[string]int{}, 0, 0
	for _, r := range m.state.Load().Resources.All() { // every readiness check gets here, so the list is not copied
		if r.AutoPaused {
			autoPaused[r.Kind]++
		}
		if r.Kind == resource.KindBackup {
			if backups++; !r.Paused {
				running++
			}
		}
	}
	add := func(what string, n int, command string) {
		if n > 0 {
			warnings = append(warnings, fmt.Sprintf("%s paused by a recovery, a restore or --paused: %d (gesta %s)", what, n, command))
		}
	}
	add("sources", autoPaused[resource.KindSource]+autoPaused[resource.KindTopic], "sources resume NAME")
	add("subscriptions", autoPaused[resource.KindSubscription], "subscriptions resume NAME")
	add("retention policies", len(m.RetentionTopics(true)), "topics resume-retention --all")
	recovering := len(warnings) > 0
	if timers, _ := m.Timers(); timers.Paused != "" {
		warnings = append(warnings, "timers are paused: "+timers.Reason()+" (gesta timers resume)")
	}
	switch {
	case backups > 0 && running == 0:
		warnings = append(warnings, "the cluster has no running backup (gesta backup resume)")
	case backups == 0 && recovering:
		warnings = append(warnings, "the cluster has no running backup")
	}
	return warnings
}
