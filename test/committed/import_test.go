//go:build unix

package committed

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/gesta-db/gesta/test/testbin"
)

// migration moves a pipeline to a new server with gesta import-committed. The old server is Gesta too; the importer's
// own tests cover what Committed does differently.
func migration(s *scenario) {
	if s.dialect != "postgres" {
		s.t.Skip("the scenario is specific to PostgreSQL")
	}
	defer func(shared *deployment) { s.deployment = shared }(s.deployment)
	from, to := deploy(s.t, 1, "POSTGRES_HOST="+s.host), deploy(s.t, 1, "POSTGRES_HOST="+s.host)
	from.start()
	to.start()
	s.deployment = from
	const typ = "[type]\nname = 'Items'"
	s.post("type/@", typ)
	s.post("database/@", "[database]\ntype = 'sql'\n[sql]\n"+s.connection())
	hook := s.pipeline()
	s.post("syncable/@-log", table("@", "log", "", "id INT"))
	s.exec("insert into items values (1, 'captured')")
	s.expect(selectCopy, "1,captured")
	s.propose(`{"typeId": "@", "key": "2", "data": {"id": 2, "name": "proposed"}}`)

	dir := s.t.TempDir()
	must(s.t, os.WriteFile(filepath.Join(dir, s.name+".toml"), []byte(typ), 0o600))
	run := func(succeeds bool, want string) {
		s.t.Helper()
		cmd := exec.Command(testbin.Gesta(s.t), "import-committed", "--finish", "--types", ".",
			"--from", "http://"+from.servers[0].addr, "--to", "http://"+to.servers[0].addr)
		cmd.Dir, cmd.Env = dir, []string{"COMMITTED_API_TOKEN=" + token}
		if out, err := cmd.CombinedOutput(); (err == nil) != succeeds || !strings.Contains(string(out), want) {
			s.t.Fatalf("got %v, want %q in:\n%s", err, want, out)
		}
	}
	run(false, s.name+"_slot")
	from.stop(syscall.SIGTERM)
	run(false, s.name+"_slot")
	s.expect("select active from pg_replication_slots where slot_name = '@_slot'", "false")
	s.exec("select pg_drop_replication_slot('@_slot')", "delete from copy")
	hook.forgetKeys()
	run(true, "1 commit")

	// Only the snapshot reaches the webhook and the table without a key again.
	s.deployment = to
	s.expect(selectCopy, "1,captured;2,proposed")
	s.post("syncable/@-hook", webhook("@", hook.URL))
	s.exec("insert into items values (3, 'later')")
	s.expect("select id from log order by id", "1;1;2;3")
	hook.expect(s.t, item(1, "captured"), item(2, "proposed"), item(1, "captured"), item(3, "later"))
	s.call(s.t, http.StatusAccepted, "POST", s.expand("/v1/syncable/@-log/rebuild"), "")
	s.expect("select id from log order by id", "1;2;3")
	s.end()
}

func (r *receiver) forgetKeys() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.keys)
}
