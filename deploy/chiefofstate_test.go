package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	rbac "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/client-go/kubernetes/scheme"
)

// manifest reads one of the manifests that replace a Chief of State deployment.
func manifest(t *testing.T, name string) (objects, string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("chief-of-state", name+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	strict := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme.Scheme, scheme.Scheme, json.SerializerOptions{Yaml: true, Strict: true})
	found := objects{}
	for _, one := range documents(string(text)) {
		object, kind, err := strict.Decode([]byte(one), nil, nil)
		if err != nil {
			t.Fatalf("%s: invalid Kubernetes object: %v\n%s", name, err, one)
		}
		objectName, err := meta.NewAccessor().Name(object)
		if err != nil {
			t.Fatal(err)
		}
		found[kind.Kind+" "+objectName] = object
	}
	return found, string(text)
}

// TestChiefOfState checks that the pods persist their data, discover each other, and serve on Chief of State's ports.
func TestChiefOfState(t *testing.T) {
	for name, nodes := range map[string]int32{"one": 1, "three": 3} {
		all, _ := manifest(t, name)
		set := get[*apps.StatefulSet](t, all, "StatefulSet chief-of-state")
		pod := set.Spec.Template
		container := pod.Spec.Containers[0]
		env := environment(container)
		if *set.Spec.Replicas != nodes || env["COS_REPLICA_COUNT"] != number(int64(nodes)) || set.Spec.PodManagementPolicy != apps.ParallelPodManagement {
			t.Errorf("%s: got %d replicas and COS_REPLICA_COUNT=%s; they must match and start in parallel", name, *set.Spec.Replicas, env["COS_REPLICA_COUNT"])
		}
		if pod.Labels["app"] != env["COS_KUBERNETES_APP_LABEL"] || env["POD_IP"] != "{status.podIP}" {
			t.Errorf("%s: peer discovery is misconfigured: %v", name, env)
		}
		if len(set.Spec.VolumeClaimTemplates) != 1 || container.VolumeMounts[0].Name != set.Spec.VolumeClaimTemplates[0].Name || container.VolumeMounts[0].MountPath != "/data" {
			t.Errorf("%s: /data is not on a persistent volume", name)
		}
		for _, service := range []string{"chief-of-state", set.Spec.ServiceName} {
			if s := get[*core.Service](t, all, "Service "+service); !labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(pod.Labels)) {
				t.Errorf("%s: selector of service %s does not match the pods: %v", name, service, s.Spec.Selector)
			}
		}
		if role := get[*rbac.Role](t, all, "Role chief-of-state"); !slices.Contains(role.Rules[0].Verbs, "list") || pod.Spec.ServiceAccountName == "" {
			t.Errorf("%s: the pods lack permission to list pods", name)
		}
		if _, budget := all["PodDisruptionBudget chief-of-state"].(*policy.PodDisruptionBudget); budget != (nodes > 1) {
			t.Errorf("%s: has a PodDisruptionBudget = %v; only the multi-node manifest should", name, budget)
		}
		if user := onlyInstruction[*instructions.UserCommand](t, allStages(t)[1]).User; !strings.HasPrefix(user, number(*pod.Spec.SecurityContext.RunAsUser)+":") {
			t.Errorf("%s: the image runs as %s", name, user)
		}
	}
}

// TestChiefOfStateManifestsMatch checks that the one-node and three-node manifests differ only in their clustering
// settings.
func TestChiefOfStateManifestsMatch(t *testing.T) {
	_, one := manifest(t, "one")
	_, three := manifest(t, "three")
	for line := range strings.Lines(one) {
		if !strings.Contains(three, line) && !regexp.MustCompile(`^# A single-node|replicas: 1|value: "1"`).MatchString(strings.TrimSpace(line)) {
			t.Errorf("line is missing from the three-node manifest: %s", line)
		}
	}
}
