package cli

import (
	"github.com/gesta-db/gesta/internal/compat/bkes"
	"github.com/gesta-db/gesta/internal/node"
)

type bkesCmd struct {
	ReplyBytes int `name:"reply-bytes" default:"4194304" placeholder:"BYTES" help:"Maximum total size of the records in a Retrieve response. Java clients reject responses over 4 MiB by default (default 4194304)."`

	serveCmd
}

// Help is the long form of gesta as bkes --help.
func (bkesCmd) Help() string {
	return `Reads the BKES environment variables, so existing clients work unchanged: KAFKA_TOPIC and KAFKA_BROKERS (both required),
API_PORT, DATA_PATH and RUST_LOG. All "gesta serve" settings are also available. See docs/migration/bkes.md.`
}

// Run is a server in the place of BKES.
func (c *bkesCmd) Run(a *app) error {
	s, err := bkes.ParseSettings(a.Environ)
	if err != nil {
		return err
	}
	s.ReplyBytes = c.ReplyBytes
	config, err := c.settings(a, &s)
	if err != nil {
		return err
	}
	log := config.NewLogger(a.Err)
	log.Warn("serving BKES clients without TLS; anyone who can reach the port can read and write the topic", "grpc", s.Addr, "topic", s.Topic)
	topic := bkes.New(&s, log)
	return a.serve(config, log, node.WithCheck(topic.Check),
		node.WithDoor(node.OwnDoor{Name: "bkes", Setting: "API_PORT", Addr: s.Addr, New: func(p *node.Parts) node.Door {
			plain := p.RPC()
			plain.TLS = nil // whatever Gesta's own doors have
			return topic.Door(plain)
		}}))
}

// settings are those of the node: its own where they are given, else what the variables of BKES mean for it.
func (c *bkesCmd) settings(a *app, s *bkes.Settings) (node.Config, error) {
	// Kafka takes records of 1 MiB, and more where somebody has said so.
	defaults := map[string]string{"insecure": "true", "limits.event_bytes": "4352KiB", "limits.commit_bytes": "5MiB", "data": "./data"}
	if s.LogLevel != "" {
		defaults["log.level"] = s.LogLevel
	}
	return c.loadIn(a, defaults, s.Data)
}
