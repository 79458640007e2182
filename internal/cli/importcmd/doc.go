// Package importcmd implements "gesta import", which appends the CloudEvents, JSON values or table rows of a file to a
// topic, or sends them as commands. Start reading at importer.go, which has the pipeline, and at commands.go. Package
// tabular parses the tables.
package importcmd
