// Package sqltext handles the SQL text that the MySQL and SQLite mirrors have in common: it splits table and trigger
// definitions into tokens, and converts values between the format of row events and the text that both databases use.
package sqltext
