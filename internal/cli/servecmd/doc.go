// Package servecmd implements the commands that start servers: serve, dev and demo. It passes the source and sink
// connectors to the node.
package servecmd
