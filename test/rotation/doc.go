// Package rotation tests that the passwords of databases and brokers can be changed while a cluster is under load.
package rotation
