//go:build unix

package rotation

import (
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testkit"
)

const oldPassword, newPassword = "swordfish", "barracuda"

// maxRejections is how many logins of a scenario a system may reject. One more could lock the MariaDB account.
const maxRejections = 4

// TestMain fails the run if a node has logged a secret.
func TestMain(m *testing.M) { os.Exit(testkit.RunAndCheckLogs(m)) }

// run runs scenarios concurrently, because they mostly wait. Each must end with a working password.
func run(t *testing.T, scenarios map[string]func(*site)) {
	shared := startSystems(t)
	var running sync.WaitGroup
	for name, scenario := range scenarios {
		running.Go(func() {
			t.Run(name, func(t *testing.T) {
				s := newSite(newAccount(t, shared, name))
				scenario(s)
				s.expectUnusable(0)
				s.disconnect() // the account must accept new logins
				s.load(time.Second)
				s.expectDelivered()
				for system, count := range s.rejections() {
					expectRejections(t, system, count, maxRejections)
				}
			})
		})
	}
	running.Wait()
	expectRejections(t, "Kafka", strings.Count(shared.kafka.Log(), "invalid credentials"), maxRejections*len(scenarios))
}

func expectRejections(t *testing.T, system string, count, limit int) {
	t.Logf("%s rejected %d logins", system, count)
	if count < 1 || count > limit {
		t.Errorf("want 1 to %d rejections by %s", limit, system)
	}
}

// inBothOrders returns the two scenarios of a rotation. between runs while only one side has the new password.
func inBothOrders(between func(*site)) map[string]func(*site) {
	return map[string]func(*site){
		"database_first": func(s *site) {
			s.setPassword(newPassword)
			between(s)
			s.setSecrets(newPassword)
		},
		"secret_first": func(s *site) {
			s.setSecrets(newPassword)
			between(s)
			s.setPassword(newPassword)
		},
	}
}

// keepsWorking checks that nothing is interrupted for a while, although every resource reports the rejection.
func keepsWorking(duration time.Duration) func(*site) {
	return func(s *site) {
		s.load(duration)
		s.expectUnusable(len(resources))
		s.expectDeliveredUnless(func() bool {
			elected := s.terms() != s.connectedTerms
			if elected { // only on an overloaded machine
				s.t.Log("an unplanned election has closed connections, so the scenario continues as a failover")
			}
			return elected
		})
	}
}

func TestRotation(t *testing.T) {
	run(t, inBothOrders(keepsWorking(subscription.MaxConnAge+2*time.Second)))
}

func TestSlowRotation(t *testing.T) {
	testkit.Long(t, "waits for retries")
	run(t, inBothOrders(keepsWorking(70*time.Second)))
}

func TestFailoverDuringRotation(t *testing.T) {
	testkit.Long(t, "waits for retries")
	run(t, inBothOrders(func(s *site) {
		s.expectUnusable(len(resources))
		s.cluster.Crash("n3")
		s.load(time.Minute)
	}))
}

func TestCorrectionInTheDatabase(t *testing.T) {
	testkit.Long(t, "waits for retries")
	breakAndCorrect := func(s *site) {
		s.setPassword(newPassword)
		s.disconnect()
		s.expectUnusable(len(resources))
		s.setPassword(oldPassword)
	}
	run(t, map[string]func(*site){
		"unattended": breakAndCorrect,
		"operator": func(s *site) { // each call fails unless it can log in
			breakAndCorrect(s)
			must(s.t, s.client.ResumeSubscription(s.t.Context(), "my"))
			must(s.t, s.apply("{kind: source, name: more, topic: more, postgres: {url: {secret: postgres}, tables: [orders]}}"))
			must(s.t, s.apply("{kind: subscription, name: more, topic: orders, "+
				"to: {redis: {url: {secret: redis}, prefix: 'more:', COLUMNS}}}"))
		},
	})
}
