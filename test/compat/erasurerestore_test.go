package compat

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// restoreBefore restores the point "before", and returns the data directory and the plan.
func restoreBefore(t *testing.T, repository string, flags ...string) (data, plan string) {
	t.Helper()
	data = filepath.Join(t.TempDir(), "data")
	args := []string{"backup", "restore", "--from", repository, "--at", "before", "--data", data, "--yes"}
	r := execute(t, inProcess, nil, "", append(args, flags...)...)
	if r.exit != 0 {
		t.Fatalf("the restore exited with %d: %s", r.exit, r.stderr)
	}
	return data, r.stdout
}

// wantCustomers starts a node, and checks whose orders it has.
func wantCustomers(t *testing.T, data, want string) {
	t.Helper()
	p := serve(t, current(t), data)
	defer p.kill(t)
	var got []string
	for _, rest := range strings.Split(gesta(t, p.grpc, "", "read", "orders", "-o", "json"), `"by":"`)[1:] {
		name, _, _ := strings.Cut(rest, `"`)
		got = append(got, name)
	}
	if strings.Join(got, " ") != want {
		t.Errorf("the node has the orders of %v, want %s", got, want)
	}
}

// The statements of a plan about requests.
const (
	planRepeatsAnn   = "customer/ann, requested"
	planLacksOwners  = "owners' requests are missing"
	planLacksACause  = "possibly a deletion"
	planSkipsErasure = "--skip-erasures-after"
)

func wantPlan(t *testing.T, plan string, mentions map[string]bool) {
	t.Helper()
	for text, want := range mentions {
		if strings.Contains(plan, text) != want {
			t.Errorf("the plan mentions %q: got %t, want %t\n%s", text, !want, want, plan)
		}
	}
}

// TestRestoreOfErasuresWithoutCauses restores a backup to the point "before". After that point, the release deleted the
// orders of Ann and Bob, erased that of Cy by key, and erased Ann as an owner if it could.
func TestRestoreOfErasuresWithoutCauses(t *testing.T) {
	t.Parallel()
	lacksCauses := func(r release) bool { return r.hasActions() && !r.hasBuilds() }
	forEachReleaseThat(t, lacksCauses, func(t *testing.T, r release) {
		owners := r.hasDeployments()
		repository := r.unpack(t, "erasures-backup.tar.gz")
		data, plan := restoreBefore(t, repository)
		wantPlan(t, plan, map[string]bool{planLacksACause: true, planLacksOwners: owners})
		if !owners {
			wantCustomers(t, data, "ann bob dee")
			return
		}
		wantCustomers(t, data, "dee")

		_, remedy, _ := strings.Cut(plan, planSkipsErasure+" ")
		after, _, _ := strings.Cut(remedy, ",")
		data, _ = restoreBefore(t, repository, planSkipsErasure, after)
		wantCustomers(t, data, "ann bob cy dee")

		// The upgraded node adds the owners' requests to the backup.
		r.open(t, "erasures.tar.gz").mustPlay([]exchange{
			apply(fmt.Sprintf("{kind: backup, name: local, to: {directory: %q}}", repository), ""),
			command("backup create upgraded"),
			command("delete backup local"),
		})
		_, plan = restoreBefore(t, repository)
		wantPlan(t, plan, map[string]bool{planRepeatsAnn: true, planLacksOwners: false})
	})
}
