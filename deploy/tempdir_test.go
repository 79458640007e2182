package deploy

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
)

// TestChartHasTempDir checks that /tmp is writable and on disk, because "backup verify --restore" restores into it.
func TestChartHasTempDir(t *testing.T) {
	all, _ := renderObjects(t, parseValues(t, "{insecure: true, replicas: 0, restore: {enabled: true}}"))
	set, _ := node(t, all)
	job := get[*batch.Job](t, all, "Job "+name+"-restore-1")
	for _, pod := range []core.PodSpec{set.Spec.Template.Spec, job.Spec.Template.Spec} {
		v, readOnly := mounted(t, &pod, "/tmp")
		if readOnly || v.EmptyDir == nil || v.EmptyDir.Medium != core.StorageMediumDefault {
			t.Errorf("%s: /tmp is %v, read-only: %t; want a writable emptyDir on disk", pod.Containers[0].Name, v, readOnly)
		}
	}
}

// isTempVolume reports whether v is a writable, anonymous volume at /tmp.
func isTempVolume(v types.ServiceVolumeConfig) bool {
	return v.Target == "/tmp" && v.Type == types.VolumeTypeVolume && v.Source == "" && !v.ReadOnly
}

func TestComposeHasTempDir(t *testing.T) {
	for name, s := range project(t).Services {
		if !slices.ContainsFunc(s.Volumes, isTempVolume) {
			t.Errorf("%s mounts %v; want a volume of its own at /tmp", name, s.Volumes)
		}
	}
}

func TestSystemdUnitHasTempDir(t *testing.T) {
	unit, err := os.ReadFile("systemd/gesta.service")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(unit), "\nPrivateTmp=yes\n") {
		t.Error("the unit lacks PrivateTmp=yes, which provides a writable /tmp despite ProtectSystem=strict")
	}
}
