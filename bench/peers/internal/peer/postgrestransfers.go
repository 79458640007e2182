package peer

import (
	"context"
	"math/rand/v2"

	"github.com/gesta-db/gesta/bench/peers/internal/load"
)

// pgAccounts creates the accounts, and a procedure that does a whole transfer in one round trip. It locks the rows in
// a fixed order, so transfers cannot deadlock.
const pgAccounts = `
create table accounts (id int primary key, version bigint not null, balance bigint not null) with (fillfactor = 50);
create function transfer(source int, target int, payload bytea) returns void language plpgsql as $$
declare
	low bigint;
	high bigint;
begin
	update accounts set version = version + 1, balance = balance + sign(source - target) where id = least(source, target) returning version into low;
	update accounts set version = version + 1, balance = balance - sign(source - target) where id = greatest(source, target) returning version into high;
	insert into events values (least(source, target), low, 'Moved', payload), (greatest(source, target), high, 'Moved', payload);
end $$`

// Transfers is a PostgreSQL server whose callers move money between accounts. A transfer locks and updates two rows,
// and inserts an event for each.
type Transfers struct{ *postgres }

// OpenTransfers starts a server with the given number of accounts.
func OpenTransfers(ctx context.Context, s Setup, accounts int) (Transfers, error) {
	opened, err := openPostgres(ctx, s)
	if err != nil {
		return Transfers{}, err
	}
	t := Transfers{opened.(*postgres)}
	if _, err = t.conns[0].Exec(ctx, pgAccounts); err == nil {
		_, err = t.conns[0].Exec(ctx, "insert into accounts select id, 0, 0 from generate_series(0, $1::int - 1) id", accounts)
	}
	if err != nil {
		t.Close()
	}
	return t, err
}

// Among returns one caller per connection. Each transfers between two of the first n accounts.
func (t Transfers) Among(n int) []load.Caller {
	callers, data := make([]load.Caller, len(t.conns)), payloads()
	for i, conn := range t.conns {
		callers[i] = func(ctx context.Context) error {
			source := rand.IntN(n)
			_, err := conn.Exec(ctx, "select transfer($1, $2, $3)", source, (source+1+rand.IntN(n-1))%n, data[source%len(data)])
			return err
		}
	}
	return callers
}
