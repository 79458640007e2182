package conformance

import gestav1 "github.com/gesta-db/gesta/api/gesta/v1"

// builds admits a handler that uses start. As in a rehearsal, it attaches, and the rest of the program does not run.
type builds struct {
	gestav1.UnimplementedBuildsServer
}

// StartBuild implements gesta.v1.Builds.
func (builds) StartBuild(_ *gestav1.StartBuildRequest, stream gestav1.Builds_StartBuildServer) error {
	if err := stream.Send(&gestav1.StartBuildResponse{Rehearsal: true}); err != nil {
		return err
	}
	<-stream.Context().Done()
	return nil
}
