package command

import (
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/admin/importspan"
)

// NewImportRecorder returns the recorder of a new import into a topic.
func NewImportRecorder(server *client.Client, topic string) *importspan.Recorder {
	return &importspan.Recorder{Record: server.RecordImport, ID: client.NewID(), Topics: []string{topic}}
}

// ImportOutcome classifies the result of an import's append.
func ImportOutcome(err error) importspan.Outcome {
	if err == nil {
		return importspan.Written
	}
	switch client.CodeOf(err) {
	case client.CodeInvalid, client.CodeTooLarge, client.CodeRejected, client.CodeConflict, client.CodeGone,
		client.CodeForbidden, client.CodeNotFound, client.CodeUnsupported:
		return importspan.Rejected
	}
	return importspan.Unknown
}
