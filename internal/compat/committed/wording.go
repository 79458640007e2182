package committed

import (
	"regexp"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// This file translates Gesta's messages into Committed's terms. No decision depends on it: a message that it does not
// recognize is shown as it is.

// documentFields rewrites the messages of an apply for Committed's users, who know the fields of documents.
var documentFields = strings.NewReplacer(
	"line 1: ", "", "; pass --force to apply it anyway", "",
	"to.postgres cannot be used: to.postgres.table", "sql.table", "to.mysql cannot be used: to.mysql.table", "sql.table",
	"to.postgres failed", "sql.db failed", "to.mysql failed", "sql.db failed", "to.postgres cannot", "sql.table cannot", "to.mysql cannot", "sql.table cannot",
	"to.postgres.table", "sql.table", "to.mysql.table", "sql.table", "remove it from the source", "remove it from sql.tables",
	`, or exclude those events with a "where" filter`, "",
	"to.http failed", "http.url failed", "to.http cannot", "http cannot", "to.http.", "http.",
	"postgres failed its", "sql.connectionString failed its", "mysql failed its", "sql.connectionString failed its",
	"postgres cannot be used", "sql cannot be used", "mysql cannot be used", "sql cannot be used",
	"postgres.slot", "sql.postgres.slot_name", "postgres.tables", "sql.tables", "mysql.tables", "sql.tables",
	"committed.key", "sql.primaryKey", "committed.fields", "sql.mappings", "committed.omit", "sql.excludeColumns", "committed.json_columns", "sql.jsonColumns",
)

func inDocumentTerms(message string) string { return documentFields.Replace(message) }

// inProjectionTerms makes an error about a table name the fields of a projection, instead of those of a SQL syncable.
func inProjectionTerms(t *document.Table, err error) error {
	prefix := t.TopicField[:strings.IndexByte(t.TopicField, '.')+1]
	fields := strings.NewReplacer("sql.db", prefix+"db", "sql.table", prefix+"table", "sql.mappings", prefix+"columns")
	e := errs.As(err)
	renamed := errs.New(e.Code, "%s", fields.Replace(e.Message))
	if field := e.Details["field"]; field != "" {
		return renamed.With("field", fields.Replace(field))
	}
	return renamed
}

var statementField = regexp.MustCompile(`to\.(postgres|mysql)\.statements\.[a-z.]+: `)

// withoutStatement removes the name of a generated statement, which is not in the user's document, from a message.
func withoutStatement(message string) string { return statementField.ReplaceAllString(message, "") }

// restartAdvice matches the remedy for a dropped table, which names operations that Committed's API does not have.
var restartAdvice = regexp.MustCompile(`restart the subscription to populate .* continue with the next event`)

// inSyncableTerms translates the reason of a lane.
func inSyncableTerms(reason string) string {
	return restartAdvice.ReplaceAllString(withoutStatement(reason), "rebuild the syncable")
}
