package compatcmd

import (
	"os"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/compat/goethe"
	"github.com/gesta-db/gesta/internal/node"
)

// GoetheCmd is "gesta as goethe".
type GoetheCmd struct {
	SharedConsumers []string `name:"shared-consumers" placeholder:"NAME" env:"GESTA_SHARED_CONSUMERS" help:"Consumers whose instances share the events instead of each receiving all of them, separated by commas, or * for all consumers."`

	ModeBinding
	servecmd.ServeCmd
}

// Help returns the detailed help for gesta as goethe.
func (GoetheCmd) Help() string {
	return `Reads the Goethe environment variables, so existing clients work unchanged: PORT, PROMETHEUS_PORT, STORAGE_FILE and LOG_LEVEL,
with or without the GOETHE_ prefix. All "gesta serve" settings are also available. See docs/migration/goethe.md.`
}

// Run starts a server that replaces Goethe.
func (c *GoetheCmd) Run(a *command.App) error {
	s, err := goethe.ParseSettings(a.Environ)
	if err != nil {
		return err
	}
	if err := c.Rebind(&s.GRPC, &s.Metrics); err != nil {
		return err
	}
	config, err := c.Settings(a, &s)
	if err != nil {
		return err
	}
	log := config.NewLogger(a.Err)
	LogPlaintext(log, "Goethe", s.GRPC)
	m := goethe.NewMetrics(config.Web.MetricsPrivate)
	port := node.NewDelayedPort(log)
	newServer := func(p *node.Components) node.Server {
		plain := p.RPC()
		plain.TLS = nil // plaintext even if Gesta's own listeners use TLS
		server := goethe.New(plain, m, c.SharedConsumers...)
		server.OpenPort = port.Open
		return server
	}
	newMetrics := func(*node.Components) node.Server { return m }
	api := node.ExtraServer{Name: "goethe", Setting: "PORT", Addr: s.GRPC, Port: port, New: newServer}
	metrics := node.ExtraServer{Name: "goethe-metrics", Setting: "PROMETHEUS_PORT", Addr: s.Metrics, New: newMetrics}
	return c.Serve(a, config, log, node.WithServer(api), node.WithServer(metrics))
}

// Settings returns the node's configuration. Explicit Gesta settings override the defaults derived from the Goethe
// environment variables.
func (c *GoetheCmd) Settings(a *command.App, s *goethe.Settings) (node.Config, error) {
	defaults := GoetheDefaults()
	if s.LogLevel != "" {
		defaults["log.level"] = s.LogLevel
	}
	if _, err := os.Stat(goethe.DefaultDataDir); err == nil {
		defaults["data"] = goethe.DefaultDataDir
	}
	return c.LoadWithDataDir(a, defaults, s.Data)
}

// GoetheDefaults returns the settings whose defaults differ from those of gesta serve.
func GoetheDefaults() map[string]string {
	// A Goethe message can be up to 4 MiB.
	return map[string]string{"insecure": "true", "limits.event_bytes": "4352KiB", "limits.commit_bytes": "5MiB"}
}
