// Package importcmd implements "gesta import", which appends the CloudEvents, JSON values or table rows of a file to a
// topic. Start reading at importer.go, which has the pipeline. Package tabular parses the tables.
package importcmd
