package client

import (
	"context"

	"github.com/gesta-db/gesta/client/internal/warninglog"
)

// logWarnings logs those of the server's warnings about a subject that the client has not logged yet.
func (c *Client) logWarnings(ctx context.Context, subject string, warnings, codes []string) {
	response := warninglog.Response{Subject: subject, Warnings: warnings, Codes: codes}
	c.serverWarnings.Report(ctx, warningLogger(c.opts.Logger), response)
}

func (c *Client) logQueryWarnings(ctx context.Context, r *QueryResult) {
	c.logWarnings(ctx, "", r.Warnings, r.WarningCodes)
}
