package peer

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/gesta-db/gesta/bench/peers/internal/process"
	"github.com/gesta-db/gesta/bench/peers/internal/relay"
)

const standbyCount = 2

// Replicated is a PostgreSQL primary whose commits wait until one of two standbys has synced them.
type Replicated struct {
	URL      string // of the primary, through the relay
	primary  *PostgresSource
	standbys []*process.Server
}

// OpenReplicated starts the servers. Clients and standbys reach the primary through the network.
func OpenReplicated(ctx context.Context, s Setup, network *relay.Network) (*Replicated, error) {
	primary, err := OpenPostgresDatabase(ctx, s, "synchronous_standby_names = 'ANY 1 (*)'\nwal_keep_size = 1GB\n")
	if err != nil {
		return nil, err
	}
	r := &Replicated{primary: primary}
	if err := r.startStandbys(ctx, s, network); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

func (r *Replicated) startStandbys(ctx context.Context, s Setup, network *relay.Network) error {
	config := r.primary.Conn.Config()
	addr, err := network.Link(ctx, net.JoinHostPort(config.Host, fmt.Sprint(config.Port)))
	if err != nil {
		return err
	}
	r.URL = postgresURL(addr)
	for i := range standbyCount {
		standby, err := r.startStandby(ctx, Setup{Dir: filepath.Join(s.Dir, fmt.Sprint("standby", i)), Callers: s.Callers})
		if err != nil {
			return err
		}
		r.standbys = append(r.standbys, standby)
		if err := waitReady(ctx, standby, r.CheckStandbys); err != nil {
			return err
		}
	}
	return nil
}

// startStandby copies the primary's files directly, and starts a server that streams its WAL through the relay.
func (r *Replicated) startStandby(ctx context.Context, s Setup) (*process.Server, error) {
	credentials, err := postgresCredentials()
	if err != nil {
		return nil, err
	}
	if err := os.Mkdir(s.Dir, 0o755); err != nil {
		return nil, err
	}
	data := filepath.Join(s.Dir, "postgres")
	cmd := exec.CommandContext(ctx, filepath.Join(PostgresBin(), "pg_basebackup"),
		"-D", data, "-d", r.primary.URL, "--checkpoint=fast", "--no-sync")
	if err := createDataDir(cmd, data, credentials); err != nil {
		return nil, err
	}
	if _, err := writeFile(data, "standby.signal", ""); err != nil {
		return nil, err
	}
	server, _, err := runPostgres(s, data, credentials, "primary_conninfo = '"+r.URL+"'\n")
	return server, err
}

// CheckStandbys returns an error unless every standby is streaming and counts toward the quorum.
func (r *Replicated) CheckStandbys(ctx context.Context) error {
	const query = "select count(*) from pg_stat_replication where state = 'streaming' and sync_state = 'quorum'"
	var n int
	err := r.primary.Conn.QueryRow(ctx, query).Scan(&n)
	if err == nil && n != len(r.standbys) {
		return fmt.Errorf("%d of %d standbys replicate synchronously", n, len(r.standbys))
	}
	return err
}

// Close stops the servers.
func (r *Replicated) Close() {
	for _, standby := range r.standbys {
		standby.Stop()
	}
	r.primary.Close()
}
