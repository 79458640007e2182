package databases

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const schema = `create table orders(id bigint primary key, customer text, total numeric(12,2), placed timestamptz, notes text);
	alter table orders alter notes set storage external;
	create table lines(order_id bigint, n int, article text, price float8, primary key (order_id, n));`

// calls has one row for each transaction. Its copy has one row for each event.
const calls = "create table calls(id bigserial primary key, number int)"

// orders is the approximate number of orders at any time.
const orders = 2000

// transactions are the application's weighted transactions. $1 is an order ID, and $2 is a random number.
var transactions = []struct {
	weight int
	do     []string
}{
	{30, []string{"insert into orders values ($1, 'customer ' || $2, $2 / 100.0, now(), null) on conflict do nothing",
		"insert into lines select $1, n, 'article ' || n, random() * $2 from generate_series(1, 3) n on conflict do nothing"}},
	{20, []string{"update orders set total = total + $2 / 100.0 where id = $1"}},
	{10, []string{"update orders set notes = repeat(md5($2::text), 100) where id = $1", "update lines set price = price * 2 where order_id = $1"}},
	{10, []string{"delete from lines where order_id = $1", "delete from orders where id = $1"}},
	// The change omits the unchanged TOASTed notes.
	{5, []string{"update orders set id = -id where id = $1 and not exists(select from orders where id = -$1)"}},
	{5, []string{"update orders set id = -id where id = -$1 and not exists(select from orders where id = $1)"}},
	{5, []string{"savepoint s", "update orders set total = 0 where id = $1 + 1", "rollback to s", "update orders set customer = 'after ' || $2 where id = $1"}},
	{5, []string{"delete from orders where id <= $1", "rollback"}},
	{1, []string{"insert into lines select $1 + 1000000 + n / 100, n % 100, 'much', $2 from generate_series(1, 9000) n on conflict do nothing"}},
	{1, []string{"delete from lines where order_id > 1000000"}},
}

// shop is an application that writes to its database and reconnects after an outage.
type shop struct {
	url       string
	committed atomic.Int64
}

func (s *shop) work(ctx context.Context, rnd *rand.Rand) {
	var db *pgx.Conn
	for ctx.Err() == nil {
		if db == nil || db.IsClosed() {
			var err error
			if db, err = pgx.Connect(ctx, s.url); err != nil {
				db = nil
				pause(ctx, 50*time.Millisecond)
				continue
			}
		}
		// A canceled transaction could still commit after work has returned.
		if s.transact(context.WithoutCancel(ctx), db, rnd) != nil {
			_ = db.Close(context.Background())
			continue
		}
		s.committed.Add(1)
	}
	if db != nil {
		_ = db.Close(context.Background())
	}
}

func (s *shop) transact(ctx context.Context, db *pgx.Conn, rnd *rand.Rand) error {
	at := rnd.IntN(92)
	which := 0
	for ; at >= transactions[which].weight; which++ {
		at -= transactions[which].weight
	}
	if _, err := db.Exec(ctx, "begin"); err != nil {
		return err
	}
	order, number := rnd.IntN(orders), rnd.IntN(100_000)
	values := strings.NewReplacer("$1", strconv.Itoa(order), "$2", strconv.Itoa(number)) // pgx rejects unused arguments
	for _, sql := range transactions[which].do {
		if _, err := db.Exec(ctx, values.Replace(sql)); err != nil {
			return err
		}
	}
	if _, err := db.Exec(ctx, "insert into calls(number) values ($1)", pgx.QueryExecModeSimpleProtocol, number); err != nil {
		return err
	}
	_, err := db.Exec(ctx, "commit") // after a rollback, this only produces a warning
	return err
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
