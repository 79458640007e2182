package postgres

import (
	"context"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/internal/source"
)

// server holds the properties of a server that a source checks before using it.
type server struct {
	version      int // server_version_num, for example 170002
	standby      bool
	canReplicate bool // the role has the replication privilege
	database     string
	role         string
	startTime    string // the server's start time
	// trackCounts is set if the server counts the updates and deletes of each table.
	trackCounts bool
	// The result of IDENTIFY_SYSTEM.
	system   string
	timeline uint32
	end      LSN
}

// stop returns a *source.StopError, which stops the source until an operator has fixed the cause.
func stop(format string, args ...any) error {
	return &source.StopError{Message: fmt.Sprintf(format, args...)}
}

// startTimeSQL returns the time at which the server process started.
const startTimeSQL = "select extract(epoch from pg_postmaster_start_time())"

// serverSQL reads the properties that inspectServer checks.
const serverSQL = `select current_setting('server_version_num'), current_setting('wal_level'), pg_is_in_recovery(),
	exists(select from pg_roles where rolname = current_user and (rolreplication or rolsuper))
		or exists(select from pg_roles where rolname = 'rds_replication' and pg_has_role(current_user, oid, 'member')),
	current_database(), current_user, extract(epoch from pg_postmaster_start_time()), current_setting('track_counts')`

// inspectServer reads the server's properties and verifies that it supports logical replication.
func inspectServer(ctx context.Context, sql session) (s server, err error) {
	all, err := sql.query(ctx, serverSQL)
	if err != nil {
		return s, err
	}
	row := all[0]
	s.version, _ = strconv.Atoi(row[0])
	s.standby, s.canReplicate, s.database, s.role, s.startTime = row[2] == "t", row[3] == "t", row[4], row[5], row[6]
	s.trackCounts = row[7] == "on"
	switch {
	case s.version < 140000:
		return s, stop("PostgreSQL %s is not supported as a source; version 14 or later is required", sql.ParameterStatus("server_version"))
	case s.standby:
		return s, stop("this server is a standby, which cannot create publications or write watermarks. Use the primary's address, " +
			"or list both to follow failovers automatically: postgres://USER@HOST1,HOST2/NAME?target_session_attrs=primary")
	case row[1] != "logical" && s.version < 190000: // from version 19 on, the first slot raises wal_level
		return s, stop("wal_level is %s: set it to logical (alter system set wal_level = 'logical') and restart the database. "+
			"On Amazon RDS set rds.logical_replication = 1, on Cloud SQL cloudsql.logical_decoding = on", row[1])
	case !s.canReplicate:
		return s, stop("role %s does not have the replication privilege. Ask an administrator to run: alter role %s replication "+
			"(on Amazon RDS: grant rds_replication to %s)", s.role, quoted(s.role), quoted(s.role))
	}
	return s, nil
}

// identify runs IDENTIFY_SYSTEM on a replication session.
func (s *server) identify(ctx context.Context, replication session) error {
	all, err := replication.run(ctx, "IDENTIFY_SYSTEM")
	switch {
	case sqlState(err) == "42601":
		return errPooler
	case err != nil:
		return err
	case len(all) != 1 || len(all[0]) < 3:
		return stop("invalid response to IDENTIFY_SYSTEM; check that the address belongs to a PostgreSQL server")
	}
	timeline, err := strconv.ParseUint(all[0][1], 10, 32)
	if err != nil {
		return err
	}
	s.system, s.timeline = all[0][0], uint32(timeline)
	return s.end.UnmarshalText([]byte(all[0][2]))
}
