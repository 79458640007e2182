package cli

import (
	"fmt"
	"runtime"

	"github.com/gesta-db/gesta/internal/cli/command"
)

type versionCmd struct {
	command.OutputFlag `embed:""`
}

// versionJSON is the JSON output of gesta version.
type versionJSON struct {
	Version string `json:"version"`
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
}

func (c *versionCmd) Run(a *command.App) error {
	v := versionJSON{a.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH}
	if c.JSON() {
		return a.PrintJSON(v)
	}
	_, err := fmt.Fprintf(a.Out, "gesta %s (%s, %s/%s)\n", v.Version, v.Go, v.OS, v.Arch)
	return err
}
