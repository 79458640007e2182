package system

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/entitycmd"
	"github.com/gesta-db/gesta/test/system/typedshop"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// The types of findings whose waiver is a promise of the user.
const (
	newEvent       = "new_event"
	removedCommand = "removed"
)

// maxRehearsals ends a sequence of remedies that undo each other.
const maxRehearsals = 8

var rollbackCommand = regexp.MustCompile(`gesta rollback (\w+) ([\w-]+) (\d+)`)

// rehearse runs gesta entities rehearse, and returns the findings that fail it.
func (r *rollout) rehearse(b *typedshop.Build, allowChange []string) (failing []typedshop.Finding) {
	listener := testkit.Listen(r.t, "")
	conn := testcluster.DialGRPC(r.t, listener.Addr().String())
	defer conn.Close()
	var output bytes.Buffer
	exited := make(chan error, 1)
	go func() {
		app := &command.App{Ctx: r.t.Context(), Env: command.Env{Out: &output, Err: io.Discard}}
		exited <- entitycmd.Rehearse(app, r.admin, listener, allowChange)
	}()
	candidate := typedshop.Start(r.t.Context(), b, []*grpc.ClientConn{conn})
	defer candidate.Stop()
	r.awaitProcess(candidate, "received by the rehearsal", candidate.IsApplied)
	candidate.Attach()
	err := <-exited

	r.t.Logf("step %d: build %s is rehearsed with %v", r.model.Step, b.Name, allowChange)
	for reports := json.NewDecoder(&output); reports.More(); {
		var report struct {
			Kind     string
			Findings []typedshop.Finding
		}
		r.must(reports.Decode(&report))
		for _, f := range report.Findings {
			f.Kind = report.Kind
			if f.Fails {
				r.t.Logf("  %s %s: %s; %s", f.Kind, f.Type, f.Subject, f.Remedy)
				failing = append(failing, f)
			}
		}
	}
	if passed := err == nil; passed != (len(failing) == 0) {
		r.fail("rehearsal", fmt.Errorf("it has %d failing findings, and returned the error %v", len(failing), err))
	}
	return failing
}

// correct follows remedies until a build passes, and returns the types of the findings that it had to waive.
func (r *rollout) correct(b *typedshop.Build) (waivers []string) {
	r.applyOwnership(b)
	return r.rehearseUntilPassed(b, func(findings []typedshop.Finding) bool {
		before := b.String()
		b.Follow(findings, r.current())
		r.applyOwnership(b)
		return b.String() != before
	})
}

// approve is like correct for a build that has been released, and cannot be edited.
func (r *rollout) approve(b *typedshop.Build) (waivers []string) {
	return r.rehearseUntilPassed(b, r.rollBackResources)
}

// rehearseUntilPassed adds flags only if follow reports that it has changed nothing, because an edit often removes other
// findings.
func (r *rollout) rehearseUntilPassed(b *typedshop.Build, follow func([]typedshop.Finding) bool) (waivers []string) {
	var allowChange []string
	for range maxRehearsals {
		findings := r.rehearse(b, allowChange)
		if len(findings) == 0 {
			return waivers
		}
		hasChanged := follow(findings)
		if hasChanged {
			continue
		}
		for _, f := range findings {
			switch {
			case f.Waiver != "":
				allowChange = append(allowChange, f.Waiver)
				waivers = append(waivers, f.Type)
			case f.Type == "changed" && strings.Contains(f.Remedy, "--allow-change"):
				allowChange = append(allowChange, f.Kind+"."+f.Subject)
			default:
				r.fail("remedy", fmt.Errorf("the remedy of %+v is unknown, or has been followed without effect", f))
			}
		}
		allowChange = slices.Compact(allowChange)
	}
	r.fail("remedy", fmt.Errorf("build %s still fails after %d rehearsals", b.Name, maxRehearsals))
	return nil
}

// rollBackResources runs each gesta rollback that a remedy names, and reports whether there was one.
func (r *rollout) rollBackResources(findings []typedshop.Finding) (hasChanged bool) {
	for _, f := range findings {
		if match := rollbackCommand.FindStringSubmatch(f.Remedy); match != nil {
			change, _ := strconv.ParseUint(match[3], 10, 64) // the pattern has matched digits
			_, _, err := r.admin.RollbackResource(r.t.Context(), match[1], match[2], change)
			r.must(err)
			hasChanged = true
		}
	}
	return hasChanged
}
