package command

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/admin/importspan"
)

// NewImportRecorder returns the recorder of a new import into a topic.
func NewImportRecorder(server *client.Client, topic string) *importspan.Recorder {
	record := func(ctx context.Context, q *gestav1.RecordImportRequest) (*gestav1.RecordImportResponse, error) {
		response, err := server.RecordImport(ctx, q)
		if client.CodeOf(err) == client.CodeUnsupported {
			return nil, nil
		}
		return response, err
	}
	return &importspan.Recorder{Record: record, ID: client.NewID(), Topics: []string{topic}}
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
