package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// postgres has a connection for each caller. pgx prepares each statement once per connection.
type postgres [callers]*pgx.Conn

// loadPostgres copies a data set. Unlogged tables load faster, and are read like any others.
func loadPostgres(ctx context.Context, url string, d *dataset) (p *postgres, err error) {
	p = &postgres{}
	for i := range p {
		if p[i], err = pgx.Connect(ctx, url); err != nil {
			return nil, err
		}
	}
	exec := func(sql string) step {
		return func(ctx context.Context) error {
			_, err := p[0].Exec(ctx, sql)
			return err
		}
	}
	fill := func(table string, columns []string, n int, row func(int) ([]any, error)) step {
		return func(ctx context.Context) error {
			_, err := p[0].CopyFrom(ctx, pgx.Identifier{table}, columns, pgx.CopyFromSlice(n, row))
			return err
		}
	}
	now, stream := time.Now().UTC(), activity(0)
	return p, sequence(ctx,
		exec(`create unlogged table loans (key text, revision bigint, recorded timestamptz, member text, title text, due timestamptz);
			create unlogged table events (topic text, key text, revision bigint, type text, recorded timestamp, data bytea);
			create statistics months on (date_trunc('month', recorded)) from events`),
		fill("loans", []string{"key", "revision", "recorded", "member", "title", "due"}, d.loans, func(i int) ([]any, error) {
			return []any{loanKey(i), 1, now, loanMember(i), loanTitle(i), loanDue(i)}, nil
		}),
		fill("events", []string{"topic", "key", "revision", "type", "recorded", "data"}, d.events(), func(i int) ([]any, error) {
			n := max(i-d.loans, 0) % matches
			if i < d.loans {
				stream = loan("loan", i)
			} else if n == 0 {
				stream = activity((i - d.loans) / matches)
			}
			return []any{stream.Topic, stream.Key, n + 1, stream.Events[n].Type, now, stream.Events[n].Data}, nil
		}),
		exec("alter table loans add primary key (key); create index on loans (member)"),
		exec("vacuum analyze"),
		exec("create extension pg_prewarm; select pg_prewarm(name) from unnest('{loans,loans_pkey,loans_member_idx}'::regclass[]) name"))
}

func (p *postgres) rows(ctx context.Context, caller int, sql string, params ...any) ([][]any, error) {
	rows, err := p[caller].Query(ctx, sql, params...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) ([]any, error) { return row.Values() })
}
