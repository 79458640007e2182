package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/strvals"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

// resizedSet models the rules that the steps for resizing must follow: only a removed member loses its pod or volume, and
// a claim template changes only while the StatefulSet is deleted.
type resizedSet struct {
	t        *testing.T
	set      *apps.StatefulSet
	members  int
	orphaned bool
	patched  *core.PersistentVolumeClaim
}

func (r *resizedSet) update(next *apps.StatefulSet) {
	if int(*next.Spec.Replicas) < r.members {
		r.t.Errorf("%d members have only %d pods", r.members, *next.Spec.Replicas)
	}
	if !r.orphaned && !reflect.DeepEqual(r.set.Spec.VolumeClaimTemplates, next.Spec.VolumeClaimTemplates) {
		r.t.Error("the claim template of an existing StatefulSet has changed")
	}
	r.set = next
	r.members = int(*next.Spec.Replicas)
	r.orphaned = false
}

func (r *resizedSet) run(command string) {
	words := strings.Fields(command)
	last := words[len(words)-1]
	switch {
	case strings.HasSuffix(command, fmt.Sprintf("cluster remove %s-%d", r.set.Name, r.members-1)):
		r.members--
	case strings.Contains(command, "scale statefulset "+r.set.Name+" --replicas"):
		replicas, _ := strconv.Atoi(last)
		next := r.set.DeepCopy()
		next.Spec.Replicas = new(int32(replicas))
		r.update(next)
	case strings.HasSuffix(command, "delete statefulset "+r.set.Name+" --cascade=orphan"):
		r.orphaned = true
	case strings.Contains(command, "delete pvc"):
		r.checkClaims(words[slices.Index(words, "pvc")+1:], false)
	case strings.Contains(command, "patch pvc"):
		r.checkClaims(words[slices.Index(words, "pvc")+1:len(words)-2], true)
		if err := json.Unmarshal([]byte(strings.Trim(last, "'")), &r.patched); err != nil {
			r.t.Fatal(err)
		}
	case strings.HasPrefix(command, "kubectl apply"):
		next := r.set.DeepCopy()
		next.Spec.VolumeClaimTemplates[0].Spec.Resources = r.patched.Spec.Resources
		r.update(next)
	case last != "status":
		r.t.Errorf("unexpected step: %s", command)
	}
}

func (r *resizedSet) checkClaims(claims []string, inUse bool) {
	for _, claim := range claims {
		ordinal, err := strconv.Atoi(strings.TrimPrefix(claim, r.set.Spec.VolumeClaimTemplates[0].Name+"-"+r.set.Name+"-"))
		if err != nil || (ordinal < r.members) != inUse {
			r.t.Errorf("wrong claim %s with %d members", claim, r.members)
		}
	}
}

func (r *resizedSet) checkResult(members int) {
	size := r.set.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests.Storage()
	if r.orphaned || r.members != members || size.String() != "50Gi" || !size.Equal(*r.patched.Spec.Resources.Requests.Storage()) {
		r.t.Errorf("the steps end with %d members and claims of %s; orphaned: %t", r.members, size, r.orphaned)
	}
}

// steps returns the commands between two headings of a page.
func steps(t *testing.T, page, from, to string) []string {
	text, err := os.ReadFile("../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "# "+from)
	section, _, _ = strings.Cut(section, "# "+to)
	return regexp.MustCompile(`(?m)^(helm|kubectl|admin) .*$`).FindAllString(section, -1)
}

func TestResizeChart(t *testing.T) {
	values := parseValues(t, "insecure: true")
	current := func() *apps.StatefulSet {
		all, _ := renderObjects(t, values)
		set := get[*apps.StatefulSet](t, all, "StatefulSet "+name)
		set.Name = "gesta" // as in the guide
		return set
	}
	r := resizedSet{t: t, set: current(), members: 3}
	for _, command := range steps(t, "operations/kubernetes.md", "Scale up and down", "Replace a lost volume") {
		_, assignment, isUpgrade := strings.Cut(command, "--reuse-values --set ")
		if !isUpgrade {
			r.run(command)
			continue
		}
		if err := strvals.ParseInto(assignment, values); err != nil {
			t.Fatal(err)
		}
		r.update(current())
	}
	r.checkResult(3)
}

func TestResizeChiefOfState(t *testing.T) {
	all, _ := manifest(t, "three")
	r := resizedSet{t: t, set: get[*apps.StatefulSet](t, all, "StatefulSet chief-of-state"), members: 3}
	for _, command := range steps(t, "migration/chief-of-state.md", "Scale down", "Migrate the journal") {
		r.run(command)
	}
	r.checkResult(1)
}
