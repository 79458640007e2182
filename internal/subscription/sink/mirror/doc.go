// Package mirror implements the SQL sink that keeps copies of captured tables. It makes all decisions, and the sibling
// packages postgres, mysql and sqlite provide the SQL by implementing Dialect.
package mirror
