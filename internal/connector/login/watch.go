package login

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// These durations scale with the stall threshold.
const (
	// pingInterval is the time between two successful pings. Each takes a connection, and the server logs it.
	// It ends shortly before the probe that runs five minutes later.
	pingInterval = 5*time.Minute - 15*time.Second
	// sharedChangeWindow is the time within which the nodes that receive the same new secret share one login.
	sharedChangeWindow = 5 * time.Second
)

// previousPingTimeout leaves half of a probe's time for the new secret, if the previous one leads to a server that hangs.
const previousPingTimeout = 5 * time.Second

// Watch probes the login of one resource. It tries changed secrets before the workers use them, and performs the
// retries that the workers do not, because they are idle or still connected.
type Watch struct {
	Resource
	threshold time.Duration
	started   sync.Once

	mu      sync.Mutex // acquired before Registry.mu
	role    role
	removed bool
	// latest is the version of the secrets at the last poll.
	latest uint64
	// current has the secrets of the last probe. adopted has those of the workers, which differ while current's are rejected.
	current, adopted binding
	last             probeResult
}

// binding is a connector with the version of the secrets that it has read.
type binding struct {
	Target
	version uint64
}

// probeResult describes a run of Watch.Probe.
type probeResult struct {
	rejected bool
	// inconclusive is set if the probe failed without a verdict on the credential.
	inconclusive bool
	// nextPing is zero unless the last ping succeeded.
	nextPing time.Time
}

// change calls f with the watch locked, and then updates the roles of its credentials.
func (w *Watch) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := []*Account{w.current.Account, w.adopted.Account}
	f()
	for _, a := range append(before, w.current.Account, w.adopted.Account) {
		a.setRole(w, w.roleOf(a))
	}
}

func (w *Watch) roleOf(a *Account) role {
	switch {
	case w.removed:
	case sameCredential(a, w.current.Account):
		return w.role
	case sameCredential(a, w.adopted.Account):
		return roleReplaced
	}
	return roleNone
}

func sameCredential(a, b *Account) bool {
	return a == b || a != nil && b != nil && a.credential == b.credential
}

func sameAccount(a, b *Account) bool {
	return a != nil && b != nil && a.credential.Account == b.credential.Account
}

// open creates the connector for the latest secrets. The caller must close it, even after an error.
func (w *Watch) open() (b binding, err error) {
	defer errs.Recover(&err)
	b.version = w.SecretVersion()
	b.Target, err = w.Open()
	return b, err
}

func (b binding) close() {
	if b.Close != nil {
		b.Close()
	}
}

// start adopts the secrets with which the first workers start.
func (w *Watch) start() {
	b, _ := w.open() // Probe reports the error
	b.close()
	w.change(func() { w.current, w.adopted = b, b })
}

// poll updates the watch's role and the version of its secrets.
func (w *Watch) poll(r role) {
	latest := w.SecretVersion()
	w.change(func() {
		w.role, w.latest = r, latest
		if w.keepsPrevious() { // once the server rejects the previous password, it has probably received the new one
			w.current.Account.retryIfRejectedBy(w.adopted.Account.status().rejectedAt)
		}
	})
}

// keepsPrevious reports whether workers on this node use a credential that has been replaced. The watch must be locked.
func (w *Watch) keepsPrevious() bool {
	return w.role == roleRunning && !sameCredential(w.current.Account, w.adopted.Account)
}

// Due reports whether Probe should run before its interval has passed. It only reads memory.
func (w *Watch) Due() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.current.Account.status()
	return w.latest > w.current.version || (s.err != nil) != w.last.rejected || s.retryDue && !w.last.inconclusive
}

// Probe reads the secrets, and pings the external system if that is due. A rejected login has the code
// errs.Unauthenticated. Probe must not be called concurrently with itself.
func (w *Watch) Probe(ctx context.Context) error {
	w.started.Do(w.start)
	b, err := w.open()
	defer b.close()
	if err != nil {
		w.change(func() {
			w.last = probeResult{inconclusive: true}
			if b.version != w.current.version { // the workers report an invalid secret too
				w.current, w.adopted = b, b
			}
			w.last.rejected = w.current.Account.status().err != nil
		})
		return err
	}
	mustPing, previous := w.bind(b)
	if previous.Ping != nil && previous.Close == nil {
		// A source does not renew its connections, as a sink does. This login resets the server's count of failures, or
		// shows that the password has changed.
		limited, cancel := context.WithTimeout(ctx, previousPingTimeout)
		defer cancel()
		_ = previous.Ping(limited) // the account records the outcome
	}
	if b.Account.status().inDoubt {
		b.Account.registry.exchange(ctx, b.Account.credential) // a peer's notification may have been lost
		mustPing = true
	}
	if !mustPing {
		return nil
	}
	err = b.Ping(ctx)
	return w.conclude(b, err, ctx.Err() != nil)
}

// bind makes b current. It reports whether a ping is due, and returns the connector that the workers keep because b
// has been rejected, if any.
func (w *Watch) bind(b binding) (mustPing bool, previous Target) {
	w.change(func() {
		changed := b.version != w.current.version || !sameCredential(b.Account, w.current.Account)
		scheduled := !w.MayBeOffline && !time.Now().Before(w.last.nextPing)
		mustPing = changed || scheduled || w.last.rejected || b.version != w.adopted.version
		if w.keepsPrevious() && !changed {
			previous = w.adopted.Target
		}
		if changed && w.role == roleRunning {
			b.Account.retryIfRejectedBy(time.Now().Add(-scale(sharedChangeWindow, w.threshold)))
		}
		w.current = b
	})
	return mustPing, previous
}

// conclude records the result of a ping, and returns that of the probe. The ping may have used an open connection, so
// only the account knows whether the credential works.
func (w *Watch) conclude(b binding, pingErr error, timedOut bool) error {
	s := b.Account.status()
	w.change(func() {
		w.last = probeResult{rejected: s.err != nil, inconclusive: pingErr != nil && s.retryDue}
		if pingErr == nil {
			w.last.nextPing = time.Now().Add(scale(pingInterval, w.threshold))
		}
		// A slow server may yet reject the new password. A new address is adopted even if it does not respond.
		pending := timedOut && sameAccount(b.Account, w.adopted.Account)
		if s.err == nil && !pending {
			w.adopted = b
		}
	})
	switch {
	case s.err != nil:
		return errs.New(errs.Unauthenticated, "%w", s.err)
	case w.MayBeOffline:
		return nil
	}
	return pingErr
}
