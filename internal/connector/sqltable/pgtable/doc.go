// Package pgtable holds the PostgreSQL types and values that sinks and mirrors share.
package pgtable
