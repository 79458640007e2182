// Command gesta is the Gesta server, command-line client and tools in one binary. See package cli for the
// implementation.
package main

import (
	"os"
	"runtime/debug"

	"github.com/gesta-db/gesta/internal/cli"
)

// version is set by the linker in release builds.
var version string

// sdkSource is where the projects of "gesta init" get the SDK. "make build" sets it, but a release does not.
var sdkSource string

func main() {
	process := cli.ProcessEnvironment(buildVersion())
	process.SDKSource = sdkSource
	os.Exit(cli.Main(os.Args[1:], process))
}

// buildVersion returns the release version. It falls back to the module version recorded by the go command, which
// identifies the commit for a build from a checkout.
func buildVersion() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}
