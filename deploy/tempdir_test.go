package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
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

// The image declares the volume, so that an override file can still mount its own.
func TestComposeAcceptsOwnTempDir(t *testing.T) {
	override := filepath.Join(t.TempDir(), "override.yaml")
	if err := os.WriteFile(override, []byte("services: {n1: {tmpfs: [/tmp]}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	options, err := cli.NewProjectOptions([]string{"compose/compose.yaml", override})
	if err == nil {
		_, err = options.LoadProject(t.Context())
	}
	if err != nil {
		t.Errorf("the override is refused: %v", err)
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
