//go:build unix

package servers

import "testing"

// TestRestartAfterKill kills a MySQL and a MariaDB server and restarts each on its data directory.
func TestRestartAfterKill(t *testing.T) {
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			m, err := StartMySQL(kind)
			Require(t, err)
			defer m.Stop()
			m.Kill()
			if err := m.Start(); err != nil {
				t.Fatal(err)
			}
			if err := run(m.credential, m.dir, m.programs.client, "--no-defaults", "-ugesta", "-pgesta", "-h127.0.0.1", "-P"+m.port, "-e", "select 1", "shop"); err != nil {
				t.Error(err)
			}
		})
	}
}
