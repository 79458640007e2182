package lane

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
)

// TestCheckpointWriteFailure checks that failing checkpoint writes are retried and reported in the status.
func TestCheckpointWriteFailure(t *testing.T) {
	c, now := NewCore(coreSettings), time.Now()
	c.Next(now)
	c.Loaded(now, subscription.Checkpoint{}, subscription.Row{})
	c.writes.required = true
	for range 20 {
		if k := c.Next(now); k.Write != nil {
			c.Written(now, k.Write, errors.New("no leader"))
		}
		now = now.Add(10 * time.Second)
	}
	if s := c.Status(now); s.State != subscription.Retrying || !strings.Contains(s.Reason, "no leader") {
		t.Errorf("%+v", s)
	}
	now = now.Add(MaxBackoff)
	c.Written(now, c.Next(now).Write, nil)
	if s := c.Status(now); s.State != subscription.Running || s.Reason != "" {
		t.Errorf("%+v", s)
	}
}

func TestRateMeter(t *testing.T) {
	p, now := rateMeter{}, time.Now()
	for range 600 {
		now = now.Add(100 * time.Millisecond)
		p.add(now, 10)
	}
	if busy, later := p.valueAt(now), p.valueAt(now.Add(time.Minute)); busy < 95 || busy > 105 || later > 1 {
		t.Errorf("%v events per second, a minute later %v", busy, later)
	}
}

func TestReasonWithoutResponse(t *testing.T) {
	now, set := time.Now(), coreSettings
	set.Mode = Transactions
	c := loadedCore(now, set, subscription.Checkpoint{})
	c.Read(now, c.progress.epoch, eventsOf("a", 1), position.Position{Offset: 1})
	c.Delivered(now, c.Next(now).Deliver[0].ID, subscription.ErrOutcomeUnknown)
	c.Loaded(now, subscription.Checkpoint{}, subscription.Row{})
	if got := c.progress.Holds[streamA].Reason; got != "no response" {
		t.Errorf("got reason %q", got)
	}
}

// TestSinkRecovers checks that the status stops reporting an outage once the checkpoint has been loaded, even if no
// event is pending.
func TestSinkRecovers(t *testing.T) {
	c, now := NewCore(coreSettings), time.Now()
	c.Next(now)
	c.LoadFailed(now, errors.New("connection refused"))
	if s := c.Status(now); s.State != subscription.Retrying {
		t.Errorf("%+v", s)
	}
	now = now.Add(time.Minute)
	c.Next(now)
	c.Loaded(now, subscription.Checkpoint{}, subscription.Row{})
	if s := c.Status(now); s.State != subscription.Running || s.Reason != "" {
		t.Errorf("%+v", s)
	}
}

// TestStoredReasonIsReadable decrypts a reason in the stored format: a nonce of 12 bytes, followed by the ciphertext.
func TestStoredReasonIsReadable(t *testing.T) {
	key, nonce := sha256.Sum256([]byte("event")), []byte("twelve bytes")
	block, _ := aes.NewCipher(key[:])
	gcm, _ := cipher.NewGCM(block)
	stored := base64.RawStdEncoding.EncodeToString(gcm.Seal(slices.Clone(nonce), nonce, []byte("no such customer"), nil))
	if got, other := DecryptReason([]byte("event"), stored), DecryptReason([]byte("other"), stored); got != "no such customer" || other != "" {
		t.Errorf("got %q with the event, and %q with another", got, other)
	}
}
