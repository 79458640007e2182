package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
)

const (
	createTables = `
create table events (
	stream text not null, version bigint not null, type text not null, data bytea not null,
	primary key (stream, version));
create table accounts (id int primary key, version bigint not null, balance bigint not null) with (fillfactor = 50);
insert into accounts select id, 0, 0 from generate_series(0, %d) id;
analyze accounts`
	lockAccount     = "select version, balance from accounts where id = $1 for update"
	insertEvent     = "insert into events (stream, version, type, data) values ($1, $2, 'Deposited', $3)"
	updateAccount   = "update accounts set version = $2, balance = $3 where id = $1"
	updateAndInsert = `
with changed as (update accounts set version = version + 1, balance = balance + $2 where id = $1 returning id, version)
insert into events (stream, version, type, data) select id, version, 'Deposited', $3 from changed`
)

// postgresStore implements store with prepared statements and one connection for each caller.
type postgresStore struct{ conns [maxCallers]*pgx.Conn }

// openPostgres connects to an empty database and creates the tables.
func openPostgres(ctx context.Context, url string, accounts int) (*postgresStore, error) {
	s := &postgresStore{}
	for i := range s.conns {
		conn, err := pgx.Connect(ctx, url)
		if err != nil {
			return nil, err
		}
		s.conns[i] = conn
	}
	_, err := s.conns[0].Exec(ctx, fmt.Sprintf(createTables, accounts-1))
	return s, err
}

// apply computes the new states in the application, as Gesta's handler does. Its statements are pipelined, so it needs
// two round trips.
func (s *postgresStore) apply(ctx context.Context, caller int, changes []change) error {
	var reads, writes pgx.Batch
	states := make([]account, len(changes))
	reads.Queue("begin")
	for i, c := range changes {
		reads.Queue(lockAccount, c.id).QueryRow(func(row pgx.Row) error {
			return row.Scan(&states[i].Version, &states[i].Balance)
		})
	}
	if err := s.conns[caller].SendBatch(ctx, &reads).Close(); err != nil {
		return err
	}
	for i, c := range changes {
		event := deposit{c.amount, note}
		data, err := json.Marshal(event)
		if err != nil {
			return err
		}
		state := states[i].fold(event)
		writes.Queue(insertEvent, strconv.Itoa(c.id), state.Version, data)
		writes.Queue(updateAccount, c.id, state.Version, state.Balance)
	}
	writes.Queue("commit")
	return s.conns[caller].SendBatch(ctx, &writes).Close()
}

func (s *postgresStore) balance(ctx context.Context, caller, id int) (n int64, err error) {
	err = s.conns[caller].QueryRow(ctx, "select balance from accounts where id = $1", id).Scan(&n)
	return n, err
}

func (s *postgresStore) checksum(ctx context.Context) (n int64, err error) {
	err = s.conns[0].QueryRow(ctx, "select sum(version * (id + 1))::bigint from accounts").Scan(&n)
	return n, err
}

// statementStore computes a new state in SQL, so a command needs one round trip. It has no transactions.
type statementStore struct{ *postgresStore }

func (s statementStore) apply(ctx context.Context, caller int, changes []change) error {
	if len(changes) != 1 {
		return fmt.Errorf("a statement changes one account, not %d", len(changes))
	}
	data, err := json.Marshal(deposit{changes[0].amount, note})
	if err != nil {
		return err
	}
	_, err = s.conns[caller].Exec(ctx, updateAndInsert, changes[0].id, changes[0].amount, data)
	return err
}
