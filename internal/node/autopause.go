package node

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
)

// pauseWarnings counts what a recovery, a restore or --paused has paused, and names the commands that resume it. It reports
// paused timers regardless of the cause. It also warns if no backup is running, provided that the cluster has a backup or
// is still recovering. The warnings contain no resource names, because readiness checks need no credentials.
func pauseWarnings(m *meta.Meta) (warnings []string) {
	all, _, _ := m.Declared("")
	autoPaused, backups, running := map[string]int{}, 0, 0
	for i := range all {
		r := &all[i]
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
