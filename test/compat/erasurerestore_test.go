package compat

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// erasureBackup is a backup with the restore point "before". After it, the orders of Bob and Ann are deleted, that of
// Cy is erased by key, and Ann is erased as an owner if the node supports that.
type erasureBackup struct {
	dir, data string
}

func newErasureBackup(t *testing.T, program string, owners bool) *erasureBackup {
	b := &erasureBackup{dir: t.TempDir(), data: t.TempDir()}
	p := serve(t, program, b.data)
	run := func(command string) { gesta(t, p.grpc, "", strings.Fields(command)...) }
	gesta(t, p.grpc, fmt.Sprintf("{kind: backup, name: local, every: 1s, to: {directory: %q}}", b.dir), "apply", "-")
	for _, name := range []string{"ann", "bob", "cy", "dee"} {
		run(fmt.Sprintf(`append orders/o-%s Placed {"by":%[1]q}`, name))
	}
	if owners {
		gesta(t, p.grpc, "{kind: ownership, name: customer, topics: [{topic: orders, owners: [data.by]}]}", "apply", "-")
	}
	run("backup create before")
	run("streams delete orders/o-ann --yes")
	run("streams delete orders/o-bob --yes")
	run("erase orders/o-cy --now --yes")
	if owners {
		run("erase --owner customer/ann --now --yes")
		run("erasures --owner customer/ann --wait")
	}
	run("backup create after")
	p.kill(t)
	return b
}

// continueWith has another program write the newest checkpoint.
func (b *erasureBackup) continueWith(t *testing.T, program, point string) {
	p := serve(t, program, b.data)
	gesta(t, p.grpc, "", "backup", "create", point)
	p.kill(t)
}

// restore restores the point "before", and returns the data directory and the plan.
func (b *erasureBackup) restore(t *testing.T, program string, flags ...string) (data, plan string) {
	t.Helper()
	data = filepath.Join(t.TempDir(), "data")
	args := []string{"backup", "restore", "--from", b.dir, "--at", "before", "--data", data, "--yes"}
	r := execute(t, program, nil, "", append(args, flags...)...)
	if r.exit != 0 {
		t.Fatalf("the restore exited with %d: %s", r.exit, r.stderr)
	}
	return data, r.stdout
}

// wantCustomers starts a node, and checks whose orders it has.
func wantCustomers(t *testing.T, program, data, want string) {
	t.Helper()
	p := serve(t, program, data)
	defer p.kill(t)
	var got []string
	for _, rest := range strings.Split(gesta(t, p.grpc, "", "read", "orders", "-o", "json"), `"by":"`)[1:] {
		name, _, _ := strings.Cut(rest, `"`)
		got = append(got, name)
	}
	if strings.Join(got, " ") != want {
		t.Errorf("%s has the orders of %v, want %s", filepath.Base(program), got, want)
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

func TestRestoreOfErasuresWithoutCauses(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, before06(release.hasActions), func(t *testing.T, r release) {
		owners := r.hasDeployments()
		b := newErasureBackup(t, r.binary(t), owners)
		data, plan := b.restore(t, inProcess)
		wantPlan(t, plan, map[string]bool{planLacksACause: true, planLacksOwners: owners})
		if !owners {
			wantCustomers(t, current(t), data, "ann bob dee")
			wantCustomers(t, r.binary(t), data, "ann bob dee") // the feature level has not risen
			return
		}
		wantCustomers(t, current(t), data, "dee")

		_, remedy, _ := strings.Cut(plan, planSkipsErasure+" ")
		after, _, _ := strings.Cut(remedy, ",")
		data, _ = b.restore(t, inProcess, planSkipsErasure, after)
		wantCustomers(t, current(t), data, "ann bob cy dee")

		b.continueWith(t, current(t), "upgraded")
		_, plan = b.restore(t, inProcess)
		wantPlan(t, plan, map[string]bool{planRepeatsAnn: true, planLacksOwners: false})
	})
}

func TestRestoreOfErasuresAlternatesWithRelease(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, before06(release.hasDeployments), func(t *testing.T, r release) {
		old := r.binary(t)
		b := newErasureBackup(t, current(t), true)
		data, plan := b.restore(t, inProcess)
		wantPlan(t, plan, map[string]bool{planRepeatsAnn: true, planLacksOwners: false, planLacksACause: false})
		wantCustomers(t, current(t), data, "bob dee")
		wantCustomers(t, old, data, "bob dee") // the feature level has not risen

		// An old node leaves the owners' requests for the next upgrade.
		data, plan = b.restore(t, inProcess)
		wantPlan(t, plan, map[string]bool{"start the node with this binary": true})
		wantCustomers(t, old, data, "ann bob dee")
		wantCustomers(t, current(t), data, "bob dee")

		// An old restorer repeats every record with a deadline.
		data, _ = b.restore(t, old)
		wantCustomers(t, current(t), data, "dee")

		b.continueWith(t, old, "rolled-back")
		data, plan = b.restore(t, inProcess)
		wantPlan(t, plan, map[string]bool{planLacksOwners: true, planLacksACause: true})
		wantCustomers(t, current(t), data, "dee")

		b.continueWith(t, current(t), "upgraded")
		data, plan = b.restore(t, inProcess)
		wantPlan(t, plan, map[string]bool{planRepeatsAnn: true, planLacksOwners: false})
		wantCustomers(t, current(t), data, "bob dee")
	})
}
