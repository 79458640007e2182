package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Cluster is a cluster of Kafka as it is declared. Secrets are read when a connection is made, at every login.
type Cluster struct {
	of   *resource.KafkaCluster
	text func(resource.Text) (string, error)
	tls  *tls.Config

	simulated func(Role) (Client, error)
}

// New reads the files that the declaration names; an error names the field.
func New(of *resource.KafkaCluster, text func(resource.Text) (string, error)) (*Cluster, error) {
	c := &Cluster{of: of, text: text}
	if of.TLS == nil {
		return c, nil
	}
	c.tls = &tls.Config{MinVersion: tls.VersionTLS12}
	if of.TLS.CA != "" {
		pem, err := os.ReadFile(of.TLS.CA)
		if err != nil {
			return nil, fmt.Errorf("tls.ca: %w", err)
		}
		if c.tls.RootCAs = x509.NewCertPool(); !c.tls.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("tls.ca: no PEM certificate found in %s", of.TLS.CA)
		}
	}
	if of.TLS.Cert != "" {
		if _, err := tls.LoadX509KeyPair(of.TLS.Cert, of.TLS.Key); err != nil {
			return nil, fmt.Errorf("tls.cert: %w", err)
		}
		c.tls.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(of.TLS.Cert, of.TLS.Key) // it may have been renewed
			return &pair, err
		}
	}
	return c, nil
}

// Client makes a client. It connects when it is first used.
func (c *Cluster) Client(options ...kgo.Opt) (*kgo.Client, error) {
	if c.simulated != nil {
		return nil, errSimulated
	}
	all := []kgo.Opt{
		kgo.SeedBrokers(c.of.Brokers...), kgo.ClientID("gesta"),
		// What takes longer is said, and tried again by whoever asked.
		kgo.RetryTimeout(10 * time.Second), kgo.RequestTimeoutOverhead(10 * time.Second),
		kgo.MetadataMinAge(250 * time.Millisecond),
	}
	if c.tls != nil {
		all = append(all, kgo.DialTLSConfig(c.tls))
	}
	if c.of.SASL != nil {
		all = append(all, kgo.SASL(c.mechanism(c.of.SASL)))
	}
	return kgo.NewClient(append(all, options...)...)
}

// credential resolves a secret. The library calls it on its own goroutines.
func (c *Cluster) credential(t resource.Text) (_ string, err error) {
	defer errs.Recover(&err)
	return c.text(t)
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
			return oauth.Auth{Token: token}, err
		})
	}
	login := func(context.Context) (scram.Auth, error) {
		password, err := c.credential(s.Password)
		return scram.Auth{User: s.User, Pass: password}, err
	}
	if s.Mechanism == "SCRAM-SHA-256" {
		return scram.Sha256(login)
	}
	return scram.Sha512(login)
}
