package cli

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/compatcmd"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/compat/goethe"
)

// Goethe's variables take precedence over a container image's GESTA_DATA for the data directory.
func TestGoetheSettings(t *testing.T) {
	for want, environ := range map[string]string{
		"/a": "STORAGE_FILE=/a", "/b": "GOETHE_STORAGE_FILE=/b STORAGE_FILE=/a GESTA_DATA=/c", "/c": "GESTA_DATA=/c",
	} {
		vars := strings.Fields(environ + " LOG_LEVEL=DEBUG GOETHE_PORT=tcp://10.0.0.7:1337")
		s, err := goethe.ParseSettings(vars)
		if err != nil || s.GRPC != ":1337" || s.Metrics != ":5000" {
			t.Fatalf("%+v, %v", s, err)
		}
		c := compatcmd.GoetheCmd{ServeCmd: servecmd.ServeCmd{Plugins: servecmd.SettingFlags(nil)}}
		config, err := c.Settings(&command.App{Ctx: t.Context(), Env: command.Env{Environ: vars}}, &s)
		if err != nil || config.Data != want || config.LogLevel != "debug" || config.Limits.EventBytes <= 4<<20 {
			t.Errorf("%s: %+v, %v", environ, config, err)
		}
	}
	if _, err := goethe.ParseSettings([]string{"PROMETHEUS_PORT=high"}); err == nil || !strings.Contains(err.Error(), "PROMETHEUS_PORT") {
		t.Error(err)
	}
}
