package entitycmd

import (
	"context"
	"maps"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/constraint"
)

// startChecks holds the findings of Builds.CheckStart until a report includes them.
type startChecks struct {
	checked     int                                // the number of declarations
	byService   map[string][]*gestav1.BuildFinding // has an entry for each started service
	constraints map[string][]*constraint.Set       // by topic, with one constraint each
}

func newStartChecks() *startChecks {
	return &startChecks{byService: map[string][]*gestav1.BuildFinding{}, constraints: map[string][]*constraint.Set{}}
}

// update checks the builds that the candidate has started since the last call.
func (s *startChecks) update(ctx context.Context, server *client.Client, build candidateBuild) error {
	for _, d := range build.Declarations()[s.checked:] {
		findings, err := checkStart(ctx, server, d)
		if err != nil {
			return err
		}
		if err := s.addConstraints(d, findings); err != nil {
			return err
		}
		s.byService[d.Service] = append(s.byService[d.Service], findings...)
		s.checked++
	}
	return nil
}

// checkStart returns the findings for a build. A declaration that the server rejects is a finding too.
func checkStart(ctx context.Context, server *client.Client, d *gestav1.BuildDeclaration) ([]*gestav1.BuildFinding, error) {
	if err := awaitScans(ctx, server, d); err != nil {
		return nil, err
	}
	checked, err := server.CheckStart(ctx, &gestav1.CheckStartRequest{Declaration: d})
	if err == nil {
		return checked.Findings, nil
	}
	if code := client.CodeOf(err); code != client.CodeInvalid && code != client.CodeUnsupported {
		return nil, err
	}
	_, message := command.CodeOf(err)
	return []*gestav1.BuildFinding{{Type: findingRefused, Subject: message, Fails: true}}, nil
}

// awaitScans has the server scan the events of the kinds that a build serves, which can take longer than one call.
func awaitScans(ctx context.Context, server *client.Client, d *gestav1.BuildDeclaration) error {
	if !d.Serves {
		return nil
	}
	for _, k := range d.Kinds {
		declaration := storedVersionsOf(k)
		r := &kindRehearsal{server: server, kind: k.Name}
		_, err := r.awaitCheck(ctx, &gestav1.CheckBuildRequest{Kind: k.Name, Declaration: declaration, Descriptors: d.Descriptors})
		if err != nil && client.CodeOf(err) != client.CodeNotFound {
			return err
		}
	}
	return nil
}

// take removes and returns a service's findings about a kind.
func (s *startChecks) take(service, kind string) (taken []*gestav1.BuildFinding) {
	var others []*gestav1.BuildFinding
	for _, f := range s.byService[service] {
		if f.Kind == kind {
			taken = append(taken, f)
		} else {
			others = append(others, f)
		}
	}
	if taken != nil {
		s.byService[service] = others
	}
	return taken
}

// serviceReports returns a report for each service that has remaining findings or serves no kind. It includes those about
// kinds that were not selected, because they prevent the start of the whole build.
func (s *startChecks) serviceReports(hellos map[string]*gestav1.Hello, waivers []string) (reports []*rehearsalReport) {
	serving := map[string]bool{}
	for _, hello := range hellos {
		serving[hello.Service] = true
	}
	for _, service := range slices.Sorted(maps.Keys(s.byService)) {
		if serving[service] && len(s.byService[service]) == 0 {
			continue
		}
		report := newRehearsalReport("", false)
		report.Service = service
		report.waivers = waivers
		report.addFindings(s.byService[service])
		report.finish(nil)
		reports = append(reports, report)
	}
	return reports
}
