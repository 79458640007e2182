package node

import (
	"context"
	"fmt"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/handler/webhook"
	"github.com/gesta-db/gesta/internal/gateway"
)

// handlerFields returns the settings for handlers that the server attaches itself, namely webhooks.
func handlerFields() []Field {
	return []Field{
		text(Field{Name: "webhooks", Kind: Path, Help: "JSON file that lists webhook command handlers, with their URLs and entity kinds",
			Reason: "only the operator should be able to set the URL and credentials of a command handler"},
			func(c *Config) *string { return &c.Webhooks }),
	}
}

// readWebhooks reads the webhook handler file. It returns nil if none is configured.
func (c *Config) readWebhooks() ([]webhook.Config, error) {
	if c.Webhooks == "" {
		return nil, nil
	}
	text, err := readSmallFile(c.Webhooks)
	if err != nil {
		return nil, invalidSetting("webhooks", "cannot be read: %w", err)
	}
	all, err := webhook.Parse(text, &c.Limits)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.Webhooks, err)
	}
	return all, nil
}

// startWebhooks keeps the configured webhook handlers attached until stopWebhooks is called.
func (n *Node) startWebhooks(all []webhook.Config, network Network) {
	ctx, stop := context.WithCancel(context.Background())
	n.stopWebhooks = stop
	for _, c := range all {
		c.Reload = n.config.readWebhooks
		c.Dial = network.Dial
		n.serving.Go(func() {
			webhook.Serve(ctx, c, func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error) {
				return n.gateway.Attach(ctx, gateway.Caller{Name: "webhook", Addr: c.URL, Identity: authz.Server()}, hello, h)
			}, n.log)
		})
	}
}
