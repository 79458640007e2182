package deploy

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// mounted returns the volume that a pod's container mounts at a path, and whether the mount is read-only.
func mounted(t *testing.T, pod *core.PodSpec, path string) (v core.Volume, readOnly bool) {
	t.Helper()
	for _, m := range pod.Containers[0].VolumeMounts {
		if i := slices.IndexFunc(pod.Volumes, func(v core.Volume) bool { return v.Name == m.Name }); i >= 0 && m.MountPath == path {
			return pod.Volumes[i], m.ReadOnly
		}
	}
	t.Fatalf("nothing is mounted at %s", path)
	return v, false
}

func TestBackupVolumes(t *testing.T) {
	all, _ := renderObjects(t, loadValues(t, "everything"))
	set, container := node(t, all)
	if v, readOnly := mounted(t, &set.Spec.Template.Spec, "/backup"); v.PersistentVolumeClaim.ClaimName != "gesta-backup" || readOnly {
		t.Errorf("/backup is %v, read-only: %t", v, readOnly)
	}
	if v, _ := mounted(t, &set.Spec.Template.Spec, environment(container)["GESTA_SECRETS"]); v.Secret.SecretName != "gesta-secrets" {
		t.Errorf("the secrets come from %v", v)
	}
}

// TestValuesWithoutBackup checks that values from before the chart supported backups render the same pods, so that an
// upgrade restarts none.
func TestValuesWithoutBackup(t *testing.T) {
	values := loadValues(t, "tls")
	all, _ := renderObjects(t, values)
	before, container := node(t, all)
	values["resourceSecrets"], values["backup"], values["restore"] = nil, nil, nil
	all, _ = renderObjects(t, values)
	if after, _ := node(t, all); !reflect.DeepEqual(before.Spec, after.Spec) || len(container.VolumeMounts) != 4 {
		t.Errorf("the pod spec has changed, or has unexpected mounts: %v", container.VolumeMounts)
	}
}

// TestRestoreJob checks that the Job writes the volume that pod 0 will use, as the same user.
func TestRestoreJob(t *testing.T) {
	values := loadValues(t, "everything")
	values["replicas"], values["restore"] = 0, map[string]any{"enabled": true, "args": []any{"--from", "/backup", "--at", "latest"}}
	all, files := renderObjects(t, values)
	set, server := node(t, all)
	template := get[*batch.Job](t, all, "Job "+name+"-restore-1").Spec.Template
	pod := &template.Spec
	if got := strings.Join(pod.Containers[0].Args, " "); got != "backup restore --data /data --from /backup --at latest" {
		t.Errorf("the Job runs %q", got)
	}
	data, _ := mounted(t, pod, "/data")
	want := set.Spec.VolumeClaimTemplates[0]
	claim := get[*core.PersistentVolumeClaim](t, all, "PersistentVolumeClaim "+want.Name+"-"+name+"-0")
	if data.PersistentVolumeClaim.ClaimName != claim.Name || !reflect.DeepEqual(claim.Spec, want.Spec) {
		t.Errorf("the Job writes %v, which is %v", data, claim.Spec)
	}
	if claim.Annotations["helm.sh/resource-policy"] != "keep" {
		t.Error("the end of the restore would delete the restored volume")
	}
	if _, readOnly := mounted(t, pod, "/backup"); !readOnly {
		t.Error("the Job can write to the repository")
	}
	mounted(t, pod, "/etc/gesta-secrets")
	if !reflect.DeepEqual(pod.SecurityContext, set.Spec.Template.Spec.SecurityContext) || !reflect.DeepEqual(pod.Containers[0].SecurityContext, server.SecurityContext) {
		t.Error("the Job and the nodes have different security contexts")
	}
	if labels.SelectorFromSet(set.Spec.Selector.MatchLabels).Matches(labels.Set(template.Labels)) {
		t.Error("the services select the Job's pod")
	}
	if notes := files["gesta/templates/NOTES.txt"]; !strings.Contains(notes, "job/"+name+"-restore-1") {
		t.Errorf("the notes do not name the Job:\n%s", notes)
	}
}
