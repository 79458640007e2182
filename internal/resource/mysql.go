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
	// URL is the connection URL: mysql://user:password@host:3306/name. It must point directly to the server, not to a
	// proxy. Use a secret if it contains a password.
	URL Text `json:"url"`
	// Tables lists the tables to capture, as database.table. A name without a database refers to the database in the
	// URL. An asterisk matches any characters, as in shop.*, and such a pattern also selects tables that are created
	// later. Either tables or outbox is required.
	Tables []string `json:"tables,omitempty"`
	// ExcludeTables lists names or patterns of tables that are not captured although they match a pattern in tables.
	ExcludeTables []string `json:"exclude_tables,omitempty"`
	// ExcludeColumns lists the columns to omit from events. Each entry is the table's name as written in `tables`, a
	// dot and the column's name. When you add an entry, `gesta apply` checks that the column exists.
	ExcludeColumns []string `json:"exclude_columns,omitempty"`
	// Outbox is the outbox table. Each inserted row becomes an event.
	Outbox string `json:"outbox,omitempty"`
	// OrderBy is the column that defines the order of the outbox's rows, such as a sequence number. If it is set, the
	// source first reads the rows that already exist. Otherwise, it captures only rows that are inserted later.
	OrderBy string `json:"order_by,omitempty"`
	// CascadesEvery is the interval between resyncs of tables that a cascading foreign key can change. Before MySQL
	// 9.6, the binlog omits cascaded changes, so only a resync captures them. If this field is not set, the source
	// resyncs such a table shortly after each change that can cascade into it.
	CascadesEvery Duration `json:"cascades_every,omitempty"`
	// OnGap is the action to take if the database no longer has changes that the source has not read. `stop` stops the
	// source. `resync` takes a new snapshot of the tables, which is not possible for an outbox.
	OnGap string `json:"on_gap,omitempty" enum:"stop,resync" default:"stop"`
}
