// Package backupcmd implements backup, check and recover. Some of these commands call a server, and the others work
// offline on a repository or a data directory.
package backupcmd
