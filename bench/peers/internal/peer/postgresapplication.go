package peer

import "context"

const pgApplicationAccounts = `
create table accounts (id int primary key, version bigint not null, balance bigint not null) with (fillfactor = 50);
insert into accounts select id, 0, 0 from generate_series(0, 999) id;
analyze accounts`

// Application is a PostgreSQL server with the tables events and accounts, for callers in other processes.
type Application struct{ *postgres }

// OpenApplication starts a server that accepts s.Callers connections from other processes.
func OpenApplication(ctx context.Context, s Setup) (Application, error) {
	server, url, err := startPostgres(ctx, s, "")
	if err != nil {
		return Application{}, err
	}
	a := Application{&postgres{server: server, url: url}}
	if err = a.connect(ctx, 1); err == nil {
		_, err = a.conns[0].Exec(ctx, pgApplicationAccounts)
	}
	if err != nil {
		a.Close()
	}
	return a, err
}

// URL returns the server's connection string.
func (a Application) URL() string { return a.url }
