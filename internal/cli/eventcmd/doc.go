// Package eventcmd implements the commands for events and their containers: append, read, export, topics, streams,
// cursors, erase and erasures.
package eventcmd
