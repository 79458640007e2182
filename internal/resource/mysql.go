package resource

// MySQL configures a MySQL or MariaDB sink.
type MySQL struct {
	// URL is the connection URL: mysql://user:password@host:3306/name. Use a secret if it contains a password.
	URL Text `json:"url"`
	Table
}

func (m *MySQL) check(s *Subscription, report reportFunc) {
	if m == nil {
		return
	}
	checkURL(report, "to.mysql.url", m.URL, "mysql", "mariadb")
	m.Table.check("to.mysql.", report)
}

// MySQLSource configures change data capture from MySQL or MariaDB.
type MySQLSource struct {
	// URL is the connection URL of the server itself, not of a proxy: mysql://user:password@host:3306/name. Use a
	// secret if it contains a password.
	URL Text `json:"url"`
	// Tables lists the tables to capture, as database.table, or as table for the URL's database. Either tables or
	// outbox is required.
	Tables []string `json:"tables,omitempty"`
	// ExcludeColumns lists columns to omit, as database.table.column. Write the table as it appears in tables. A new
	// entry must name an existing column.
	ExcludeColumns []string `json:"exclude_columns,omitempty"`
	// Outbox is the outbox table. Each inserted row becomes an event.
	Outbox string `json:"outbox,omitempty"`
	// OrderBy is the column that orders the outbox's rows. If it is set, existing rows are read first.
	OrderBy string `json:"order_by,omitempty"`
	// CascadesEvery is the resync interval for tables changed by cascading foreign keys, which the binlog omits before
	// MySQL 9.6. Default: none; tables with cascading foreign keys are rejected.
	CascadesEvery Duration `json:"cascades_every,omitempty"`
	// OnGap is the action if upstream changes were lost: stop the source, or resync the tables. An outbox cannot be
	// resynced.
	OnGap string `json:"on_gap,omitempty" enum:"stop,resync" default:"stop"`
}
