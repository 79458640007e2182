package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/resource"
)

// Cluster holds the connection settings of a Kafka cluster. Secrets are read again on every login.
type Cluster struct {
	config        *resource.KafkaCluster
	resolveSecret func(resource.Text) (string, error)
	tls           *tls.Config
	aws           awsCache
	logins        *login.Registry
	// unconfirmed maps each ID that was passed to TakeOver to its *unconfirmed, which outlives the ID's Producers.
	unconfirmed sync.Map

	simulated func(Role) (Client, error)
}

// New returns a Cluster after loading the configured TLS files. An error starts with the name of the field.
// logins may be nil.
func New(
	config *resource.KafkaCluster, text func(resource.Text) (string, error), logins *login.Registry,
) (*Cluster, error) {
	tls, err := LoadTLS(config.TLS)
	if err != nil {
		return nil, err
	}
	return &Cluster{config: config, resolveSecret: text, tls: tls, logins: logins}, nil
}

// LoadTLS loads the files of a client's TLS settings. It returns nil if there are no settings. An error starts with the
// name of the field.
func LoadTLS(config *resource.KafkaTLS) (*tls.Config, error) {
	if config == nil {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if config.CA != "" {
		pem, err := secretfile.Read(config.CA)
		if err != nil {
			return nil, fmt.Errorf("tls.ca: %w", err)
		}
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("tls.ca: no PEM certificate found in %s", config.CA)
		}
	}
	if config.Cert != "" {
		if _, err := secretfile.KeyPair(config.Cert, config.Key); err != nil {
			return nil, fmt.Errorf("tls.cert: %w", err)
		}
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := secretfile.KeyPair(config.Cert, config.Key) // reloaded, because it may have been renewed
			return &pair, err
		}
	}
	return c, nil
}

// Client returns a new client, which connects on first use.
func (c *Cluster) Client(options ...kgo.Opt) (*kgo.Client, error) {
	if c.simulated != nil {
		return nil, errSimulated
	}
	all := []kgo.Opt{
		kgo.SeedBrokers(c.config.Brokers...), kgo.ClientID("gesta"),
		// Slower requests fail, and the caller reports and retries them.
		kgo.RetryTimeout(10 * time.Second), kgo.RequestTimeoutOverhead(10 * time.Second),
		kgo.MetadataMinAge(250 * time.Millisecond),
	}
	if c.tls != nil {
		all = append(all, kgo.DialTLSConfig(c.tls))
	}
	if c.config.SASL != nil {
		gated := &gatedMechanism{Mechanism: c.mechanism(c.config.SASL), cluster: c, sessions: map[*gatedSession]string{}}
		all = append(all, kgo.SASL(gated), kgo.WithHooks(gated))
	}
	return kgo.NewClient(append(all, options...)...)
}

// credential resolves a secret. The library calls it on its own goroutines.
func (c *Cluster) credential(t resource.Text) (_ string, err error) {
	defer errs.Recover(&err)
	return c.resolveSecret(t)
}

func (c *Cluster) mechanism(s *resource.KafkaSASL) sasl.Mechanism {
	switch s.Mechanism {
	case "PLAIN":
		return plain.Plain(func(context.Context) (plain.Auth, error) {
			password, err := c.credential(s.Password)
			return plain.Auth{User: s.User, Pass: password}, err
		})
	case "OAUTHBEARER":
		return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
			token, err := c.credential(s.Token)
			return oauth.Auth{Token: token, Extensions: s.Extensions}, err
		})
	case "AWS_MSK_IAM":
		return aws.ManagedStreamingIAM(c.awsAuth)
	}
	auth := func(context.Context) (scram.Auth, error) {
		password, err := c.credential(s.Password)
		return scram.Auth{User: s.User, Pass: password}, err
	}
	if s.Mechanism == "SCRAM-SHA-256" {
		return scram.Sha256(auth)
	}
	return scram.Sha512(auth)
}
