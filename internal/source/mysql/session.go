package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"strings"
)

// session is a connection for the queries of a snapshot.
type session struct {
	*sql.Conn
	server        *server
	inTransaction bool
}

// newSession takes a connection from the pool. The caller must close it.
func (f *feed) newSession(ctx context.Context) (*session, error) {
	conn, err := f.sql.Conn(ctx)
	if err != nil {
		return nil, err
	}
	s := &session{Conn: conn, server: f.server}
	// The variable for this setting has different names in the two products.
	if _, err = conn.ExecContext(ctx, "set session transaction isolation level repeatable read"); err != nil {
		s.close(ctx)
		return nil, err
	}
	return s, nil
}

// begin starts a transaction with a consistent snapshot.
func (s *session) begin(ctx context.Context) error {
	s.inTransaction = true
	_, err := s.ExecContext(ctx, "start transaction with consistent snapshot")
	return err
}

// close ends the transaction and returns the connection to the pool.
func (s *session) close(ctx context.Context) {
	if s.inTransaction {
		_, _ = s.ExecContext(context.WithoutCancel(ctx), "rollback") // fails only if the connection is lost
	}
	_ = s.Close()
}

// binlogPosition is a position in MariaDB's binlog, as the query that converts it and that query's result.
type binlogPosition struct {
	query string
	gtids gtids
}

// snapshotPosition returns the exact transactions that the session's snapshot sees. Only MariaDB reports them.
func (s *session) snapshotPosition(ctx context.Context) (gtids, error) {
	all, err := queryRows(ctx, s, "show status like 'binlog_snapshot%'")
	if err != nil {
		return gtids{}, err
	}
	at := map[string]string{}
	for _, row := range all {
		at[strings.ToLower(row[0])] = row[1]
	}
	p := &binlogPosition{query: fmt.Sprintf("select binlog_gtid_pos(x'%x', %s)", at["binlog_snapshot_file"], at["binlog_snapshot_position"])}
	if last := s.server.lastSnapshot.Load(); last != nil && last.query == p.query {
		return last.gtids, nil
	}
	if p.gtids, err = s.server.gtids(ctx, s, p.query); err == nil {
		s.server.lastSnapshot.Store(p)
	}
	return p.gtids, err
}

// ownerThread matches the thread ID that follows each transaction in gtid_owned.
var ownerThread = regexp.MustCompile(`#\d+`)

// committing returns the transactions that a snapshot of MySQL may see if it was taken before the call. A transaction
// becomes visible shortly before it moves from gtid_owned to gtid_executed, so both are needed, in this order.
func committing(ctx context.Context, db querier) (gtids, error) {
	all, err := queryRows(ctx, db, "select @@global.gtid_owned, @@global.gtid_executed")
	if err != nil {
		return gtids{}, err
	}
	owned, err := readGTIDs(ownerThread.ReplaceAllString(all[0][0], ""), false)
	if err != nil {
		return gtids{}, err
	}
	executed, err := readGTIDs(all[0][1], false)
	for sourceID, n := range owned.bySource {
		executed.bySource[sourceID] = sequenceNumbers{spans: join(append(n.spans, executed.bySource[sourceID].spans...))}
	}
	return executed, err
}
