package deploy

import (
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
)

// TestSpreadWithoutZones checks that the pods prefer separate hosts by a rule that needs no zone label, unless the user
// sets an affinity.
func TestSpreadWithoutZones(t *testing.T) {
	affinity := func(values string) *core.Affinity {
		all, _ := renderObjects(t, parseValues(t, "insecure: true\n"+values))
		set, _ := node(t, all)
		return set.Spec.Template.Spec.Affinity
	}
	apart := affinity("").PodAntiAffinity
	if key := apart.PreferredDuringSchedulingIgnoredDuringExecution[0].PodAffinityTerm.TopologyKey; key != core.LabelHostname {
		t.Errorf("the pods are spread by %s, want the host name", key)
	}
	if len(apart.RequiredDuringSchedulingIgnoredDuringExecution) > 0 {
		t.Error("separate hosts are required, so the chart would not start on a single host")
	}
	if own := affinity("affinity: {nodeAffinity: {}}"); own.NodeAffinity == nil || own.PodAntiAffinity != nil {
		t.Errorf("got %v, want only the user's affinity", own)
	}
}

// TestOmitUserIDs checks the nodes, the restore Job and the test pod.
func TestOmitUserIDs(t *testing.T) {
	const restoring = "insecure: true\nreplicas: 0\nrestore: {enabled: true, args: [--from, /backup]}\n"
	for value, wantIDs := range map[string]int{
		"":                  3,
		"omitUserIDs: null": 3, // as after "helm upgrade --reuse-values" from an earlier chart
		"omitUserIDs: true": 0,
	} {
		_, files := renderObjects(t, parseValues(t, restoring+value))
		for field, want := range map[string]int{
			"runAsUser:": wantIDs, "runAsGroup:": wantIDs, "fsGroup:": wantIDs, "runAsNonRoot: true": 3,
		} {
			got := 0
			for _, text := range files {
				got += strings.Count(text, field)
			}
			if got != want {
				t.Errorf("with %q, %d pods have %s, want %d", value, got, field, want)
			}
		}
	}
}
