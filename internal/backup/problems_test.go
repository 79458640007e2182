package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/health"
)

// wantProblem evaluates the registry once a second for a while. The last result must be one problem with a code and a
// cause, or none if the code is empty. Once the problem has appeared, it must stay.
func (c *fakeCluster) wantProblem(after time.Duration, code health.Code, cause string) {
	c.t.Helper()
	var problems []health.Problem
	for seen := false; after > 0; after -= time.Second {
		<-time.After(time.Second)
		problems = c.health.Problems()
		if seen && len(problems) == 0 && code != "" {
			c.t.Fatalf("the problem %s has disappeared", code)
		}
		seen = len(problems) > 0
	}
	if code == "" && len(problems) == 0 {
		return
	}
	if len(problems) != 1 || problems[0].Code != code || problems[0].Subject != "offsite" || !strings.Contains(problems[0].Cause, cause) {
		c.t.Fatalf("got the problems %+v, want %q with the cause %q", problems, code, cause)
	}
}

func TestStoreProblems(t *testing.T) {
	for name, test := range map[string]struct {
		key   string // the requests that fail
		fault memstore.Fault
		idle  bool
		cause string
	}{
		"refuses":            {fault: memstore.Fault{Err: errs.New(errs.Forbidden, "access denied")}, cause: "access denied"},
		"refuses while idle": {fault: memstore.Fault{Err: errs.New(errs.Forbidden, "access denied")}, cause: "access denied", idle: true},
		"hangs":              {fault: memstore.Fault{Delay: time.Hour}, cause: "the store at s3://acme"},
		"hangs for a shard":  {key: "/log/0002", fault: memstore.Fault{Delay: time.Hour}, cause: "the store at s3://acme"},
		"hangs on a commit":  {key: "/checkpoints/", fault: memstore.Fault{Delay: time.Hour}, cause: "the store at s3://acme"},
	} {
		t.Run(name, func(t *testing.T) {
			testOriginal(t, "", func(t *testing.T, c *fakeCluster) {
				c.wantProblem(time.Minute, "", "")
				c.store.Inject(func(_ memstore.Op, key string) memstore.Fault {
					if strings.Contains(key, test.key) {
						return test.fault
					}
					return memstore.Fault{}
				})
				if !test.idle {
					c.logs[1].last.Add(1)
				}
				c.wantProblem(50*time.Second, "", "")
				c.wantProblem(25*time.Second, health.BackupStalled, test.cause)
				if st := c.status(); !test.idle && (st.GetState() != Retrying || PendingIsKnown(st.GetState(), st.GetPendingBytes())) {
					t.Errorf("the status is %v", st)
				}
				c.wantProblem(5*time.Minute, health.BackupStalled, test.cause)
				c.store.Inject(nil)
				c.wantProblem(3*time.Minute, "", "")
			})
		})
	}
}

func TestMissingSecretIsAProblem(t *testing.T) {
	testOriginal(t, "", func(t *testing.T, c *fakeCluster) {
		c.stop()
		c.backup = backupResource(missingSecret)
		c.start(1, 2)
		c.wantProblem(70*time.Second, health.BackupStalled, "cannot read the encryption key: secret missing")
	})
}

func TestStoppedBackupsAreProblems(t *testing.T) {
	testOriginal(t, "", func(t *testing.T, c *fakeCluster) {
		c.stop()
		c.wantProblem(time.Second, "", "")
		c.backup.Paused = true
		c.start(1, 2)
		c.wantProblem(2*time.Minute, health.BackupPaused, "paused")
		c.stop()
		c.backup.Paused = false
		c.logs[0].last.Store(3)
		c.start(1, 2)
		c.wantProblem(2*time.Minute, health.BackupStopped, "its log ends at entry 3")
	})
}

func TestDrainWithoutLeaderFails(t *testing.T) {
	testOriginal(t, "", func(t *testing.T, c *fakeCluster) {
		c.must(c.server.Drain(t.Context()))
		c.stop()
		c.start()
		if err := c.server.Drain(t.Context()); err == nil || !strings.Contains(err.Error(), "backup offsite") {
			t.Errorf("a node that leads no shard and reaches no coordinator returned %v", err)
		}
	})
}

func TestApplyWarnsAboutForeignFiles(t *testing.T) {
	testOriginal(t, "", func(t *testing.T, c *fakeCluster) {
		for _, foreign := range []string{"", "tmp/upload"} {
			if foreign != "" {
				c.must(c.store.Put(t.Context(), foreign, nil))
			}
			notes, err := c.server.Prepare(t.Context(), &c.backup, true)
			c.must(err)
			if warns := slices.ContainsFunc(notes, func(note string) bool { return strings.Contains(note, foreign) }); warns != (foreign != "") {
				t.Errorf("with the foreign file %q, the notes are %q", foreign, notes)
			}
		}
	})
}

func TestMaintenanceProblems(t *testing.T) {
	testOriginal(t, "", func(t *testing.T, c *fakeCluster) {
		c.store.Inject(func(op memstore.Op, key string) memstore.Fault {
			if op == memstore.List && strings.HasSuffix(key, "/checkpoints/") {
				return memstore.Fault{Err: errs.New(errs.Forbidden, "access denied")}
			}
			return memstore.Fault{}
		})
		<-time.After(time.Hour)
		c.wantProblem(2*time.Minute, health.BackupExpiryFailing, "access denied")
		c.store.Inject(nil)
		c.wantProblem(2*maintenanceRetryInterval, "", "")

		c.stop()
		c.logs[0].trimmed = 5
		c.start(1, 2)
		c.wantState(Running, "")
		c.lose("/log/0001/")
		_, err := c.server.VerifyBackup(t.Context(), &gestav1.VerifyBackupRequest{})
		c.must(err)
		<-time.After(time.Minute)
		c.health.Problems()
		<-time.After(time.Minute)
		if problems := c.health.Problems(); !slices.ContainsFunc(problems, func(p health.Problem) bool { return p.Code == health.BackupCorrupt }) {
			t.Errorf("the problems are %+v", problems)
		}
	})
}
