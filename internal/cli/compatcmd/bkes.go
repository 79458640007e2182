package compatcmd

import (
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/compat/bkes"
	"github.com/gesta-db/gesta/internal/node"
)

type bkesCmd struct {
	ReplyBytes int `name:"reply-bytes" default:"4194304" placeholder:"BYTES" help:"Maximum total size of the records in a response to the BKES Retrieve call. Before raising it, raise the clients' message limit, which is 4 MiB in Java (default 4194304)."`

	ModeBinding
	servecmd.ServeCmd
}

// Help returns the detailed help for gesta as bkes.
func (bkesCmd) Help() string {
	return `Reads the BKES environment variables, so existing clients work unchanged: KAFKA_TOPIC and KAFKA_BROKERS (both required),
API_PORT, DATA_PATH and RUST_LOG. All "gesta serve" settings are also available. See docs/migration/bkes.md.`
}

// Run starts a server that replaces BKES.
func (c *bkesCmd) Run(a *command.App) error {
	s, err := bkes.ParseSettings(a.Environ)
	if err != nil {
		return err
	}
	if err := c.Rebind(&s.Addr); err != nil {
		return err
	}
	s.ReplyBytes = c.ReplyBytes
	config, err := c.settings(a, &s)
	if err != nil {
		return err
	}
	log := config.NewLogger(a.Err)
	LogPlaintext(log, "BKES", s.Addr)
	topic := bkes.New(&s, log)
	port := node.NewDelayedPort(log)
	newServer := func(p *node.Components) node.Server {
		plain := p.RPC()
		plain.TLS = nil // plaintext even if Gesta's own listeners use TLS
		return topic.NewServer(plain, port)
	}
	api := node.ExtraServer{Name: "bkes", Setting: "API_PORT", Addr: s.Addr, Port: port, New: newServer}
	return c.Serve(a, config, log, node.WithCheck(topic.Check), node.WithServer(api))
}

// settings returns the node's configuration. Explicit Gesta settings override the defaults derived from the BKES
// environment variables.
func (c *bkesCmd) settings(a *command.App, s *bkes.Settings) (node.Config, error) {
	defaults := BKESDefaults()
	if s.LogLevel != "" {
		defaults["log.level"] = s.LogLevel
	}
	return c.LoadWithDataDir(a, defaults, s.Data)
}

// BKESDefaults returns the settings whose defaults differ from those of gesta serve.
func BKESDefaults() map[string]string {
	// Kafka accepts records of 1 MiB by default, and can be configured to accept more.
	return map[string]string{"insecure": "true", "limits.event_bytes": "4352KiB", "limits.commit_bytes": "5MiB", "data": "./data"}
}
