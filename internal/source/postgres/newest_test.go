package postgres

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/servers"
)

// The other tests use the system's PostgreSQL, which is years older. This one repeats those that are quick and depend
// most on the version.
func TestNewestPostgres(t *testing.T) {
	if os.Getenv("POSTGRES") != "" {
		t.Skip("POSTGRES selects the version for all tests")
	}
	version, err := servers.NewestPostgres()
	servers.Require(t, err)
	tests := []string{
		"TestSnapshotThenStream", "TestCheck", "TestOutbox", "TestDocumentedTypes", "TestUserManagedPublication",
		"TestFilterOfSingleTable", "TestNewPartitionWarning", "TestSettingsSurviveDroppedStartupParameters",
		"TestGeneratedColumnsAndUnloggedTablesAreReported", "TestIdentityAgreesWithTheServer",
		"TestGeneratedColumnsDoNotBlockWrites", "TestEarlierPublicationIsRepaired", "TestUserPublicationWithGeneratedColumns",
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=5m",
		"-test.run=^("+strings.Join(tests, "|")+")$")
	cmd.Env = append(os.Environ(), "POSTGRES="+version)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("on PostgreSQL %s: %v\n%s", version, err, out)
	}
	for _, name := range tests {
		if !strings.Contains(string(out), "--- PASS: "+name+" ") {
			t.Errorf("%s did not run on PostgreSQL %s", name, version)
		}
	}
}
