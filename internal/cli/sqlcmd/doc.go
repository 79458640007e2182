// Package sqlcmd implements the commands that query and monitor views: sql and views.
package sqlcmd
