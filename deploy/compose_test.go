package deploy

import (
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
)

func project(t *testing.T) *types.Project {
	t.Helper()
	options, err := cli.NewProjectOptions([]string{"compose/compose.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	p, err := options.LoadProject(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// setting returns a service's setting from its flags or its environment.
func setting(s types.ServiceConfig, name string) string {
	for _, word := range s.Command {
		if value, found := strings.CutPrefix(word, "--"+name+"="); found {
			return value
		}
	}
	if v := s.Environment["GESTA_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))]; v != nil {
		return *v
	}
	return ""
}

// TestComposeMembers checks that all nodes have the same member list and that each appears in it under its own name.
func TestComposeMembers(t *testing.T) {
	p := project(t)
	if len(p.Services) != 3 {
		t.Fatalf("got %d services, want 3", len(p.Services))
	}
	var members []string
	for _, name := range p.ServiceNames() {
		members = append(members, name+"="+name+":7090")
	}
	for name, s := range p.Services {
		for what, want := range map[string]string{
			"node-id": name, "initial-members": strings.Join(members, ","), "peer-listen": ":7090",
			"peer-advertise": name + ":7090", "advertise": name + ":7070", "http-advertise": name + ":7080",
		} {
			if got := setting(s, what); got != want {
				t.Errorf("%s: %s is %q; want %q", name, what, got, want)
			}
		}
	}
}

// TestComposeIsolation checks that no two nodes share a host port or a volume. Ports must be published on loopback
// only, because traffic is not encrypted.
func TestComposeIsolation(t *testing.T) {
	p := project(t)
	ports, volumes := map[string]string{}, map[string]string{}
	for name, s := range p.Services {
		if len(s.Ports) != 2 || len(s.Volumes) != 1 {
			t.Errorf("%s has %d ports and %d volumes", name, len(s.Ports), len(s.Volumes))
		}
		for _, port := range s.Ports {
			if other := ports[port.Published]; other != "" || port.HostIP != "127.0.0.1" || port.Target != 7070 && port.Target != 7080 {
				t.Errorf("%s publishes port %d as %s; want a client port on a unique loopback address (also used by %q)", name, port.Target, net.JoinHostPort(port.HostIP, port.Published), other)
			}
			ports[port.Published] = name
		}
		for _, v := range s.Volumes {
			if other := volumes[v.Source]; other != "" || v.Type != types.VolumeTypeVolume || v.Target != "/data" {
				t.Errorf("%s mounts %s at %s; want its own volume at /data (also used by %q)", name, v.Source, v.Target, other)
			}
			if _, declared := p.Volumes[v.Source]; !declared {
				t.Errorf("%s mounts %s, which is not declared", name, v.Source)
			}
			volumes[v.Source] = name
		}
	}
}

// TestComposeHardening checks that every node runs with minimal privileges and has enough time to drain.
func TestComposeHardening(t *testing.T) {
	for name, s := range project(t).Services {
		if !s.ReadOnly || !slices.Equal(s.CapDrop, []string{"ALL"}) || !slices.Contains(s.SecurityOpt, "no-new-privileges:true") {
			t.Errorf("%s has unnecessary privileges", name)
		}
		if s.StopGracePeriod == nil || time.Duration(*s.StopGracePeriod) < 20*time.Second {
			t.Errorf("%s has a stop grace period of %v, too short to drain", name, s.StopGracePeriod)
		}
		if _, err := os.Stat(s.Build.Context + "/" + s.Build.Dockerfile); err != nil || s.Command[0] != "serve" {
			t.Errorf("%s: unexpected command %v or missing Dockerfile %s: %v", name, s.Command, s.Build.Dockerfile, err)
		}
	}
}
