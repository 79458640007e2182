package conformance

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

func TestAStartedHandlerMayAttach(t *testing.T) {
	s, err := New()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	conn, err := grpc.NewClient(s.Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	start, err := gestav1.NewBuildsClient(conn).StartBuild(t.Context(), &gestav1.StartBuildRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := start.Recv(); !r.GetRehearsal() {
		t.Errorf("got %v, %v, want the response of a rehearsal", r, err)
	}
}
