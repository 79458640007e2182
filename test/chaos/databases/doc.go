// Package databases carries the tables of one PostgreSQL database through the log into another one, while the nodes and both databases are
// killed again and again, and compares the tables row by row. Between databases of MySQL and MariaDB it does the same with one table, and
// carries values of all types, and the tutorial's table. It is nothing but tests.
//
// The load is that of an application: transactions over two tables, some rolled back or in part, changes of keys, deletions, large values
// that an update leaves out, and transactions that are too large for one commit. With -last it goes on for longer.
package databases
