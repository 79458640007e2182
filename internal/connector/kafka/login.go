package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
)

// IsLoginRejected reports whether a request failed because the brokers reject the credential.
func IsLoginRejected(err error) bool {
	return login.IsRejected(err) || errors.Is(err, kerr.SaslAuthenticationFailed)
}

// Account returns the account for the current secrets. It is nil without SASL, and if a secret cannot be read.
func (c *Cluster) Account() *login.Account {
	if c == nil || c.logins == nil || c.config.SASL == nil {
		return nil
	}
	s := c.config.SASL
	texts := s.Credentials()
	if s.AWS != nil {
		texts = append(texts, s.AWS.AccessKeyID, s.AWS.CredentialsURL)
	}
	values := make([]string, len(texts))
	for i, text := range texts {
		value, err := c.credential(text)
		if err != nil {
			return nil // the mechanism fails with the same error
		}
		values[i] = value
	}
	brokers := slices.Sorted(slices.Values(c.config.Brokers))
	name := fmt.Sprintf("kafka %q %s %q %q", brokers, s.Mechanism, s.User, s.Extensions)
	return c.logins.Account(login.Credential{Account: name, Secret: fmt.Sprintf("%q", values)}, func(err error) string {
		if !IsLoginRejected(err) {
			return ""
		}
		return redact.Of(values...).Redact(err.Error())
	})
}

// gatedMechanism passes the logins of one client through the cluster's account. The library connects and
// reauthenticates by itself, so this is the only place that sees them all. It reports a success to the SASL session,
// and a failure only to a hook.
type gatedMechanism struct {
	sasl.Mechanism
	cluster *Cluster

	mu sync.Mutex
	// sessions has the broker address of each login in progress.
	sessions map[*gatedSession]string
}

// Authenticate implements sasl.Mechanism. ctx ends when the client is closed.
func (m *gatedMechanism) Authenticate(ctx context.Context, address string) (_ sasl.Session, _ []byte, err error) {
	defer errs.Recover(&err) // the library calls this on its own goroutines
	account := m.cluster.Account()
	inner, message, err := m.Mechanism.Authenticate(ctx, address)
	if err != nil {
		return nil, nil, err
	}
	attempt, err := account.Begin(ctx)
	if err != nil {
		return nil, nil, err
	}
	stop := context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		_ = attempt.End(ctx, ctx.Err()) // the library has its own error
	})
	session := &gatedSession{Session: inner}
	session.end = func(result error) {
		stop()
		_ = attempt.End(ctx, result) // the library has its own error
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.sessions, session)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sessions[session] = address
	return session, message, nil
}

// OnBrokerConnect implements kgo.HookBrokerConnect. The library does not identify the session that has failed, so all
// sessions with that broker end.
func (m *gatedMechanism) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil || login.IsRejected(err) { // no session has failed
		return
	}
	m.mu.Lock()
	sessions := maps.Clone(m.sessions)
	m.mu.Unlock()
	for session, address := range sessions {
		if address == net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port))) {
			session.end(err)
		}
	}
}

// gatedSession is a SASL exchange that reports its end.
type gatedSession struct {
	sasl.Session
	end func(result error)
}

// Challenge implements sasl.Session.
func (s *gatedSession) Challenge(challenge []byte) (done bool, response []byte, err error) {
	done, response, err = s.Session.Challenge(challenge)
	if done || err != nil {
		s.end(err)
	}
	return done, response, err
}
