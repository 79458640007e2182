// Package mysql parses addresses and configures connections for all code that talks to MySQL or MariaDB.
//
// # Addresses
//
//	mysql://user:password@host:3306/database?ssl-mode=VERIFY_IDENTITY&ssl-ca=/etc/ca.pem
//
// The scheme mariadb:// is equivalent. The parameters have the same names and values as in the official clients:
//
//	ssl-mode           DISABLED, PREFERRED (the default), REQUIRED, VERIFY_CA or VERIFY_IDENTITY
//	ssl-ca             a file with the CA certificates for verifying the server; defaults to the system roots
//	ssl-cert, ssl-key  files with the client certificate and its key
//
// # Sessions
//
// Every session uses utf8mb4 and UTC, regardless of the server's defaults. A connection is closed if the server is
// unresponsive for 30 seconds.
package mysql
