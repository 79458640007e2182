// Code generated from github.com/gesta-db/gesta/client/sqldriver as it was released. DO NOT EDIT.

package api

import (
	context "context"
	driver "database/sql/driver"
	client "github.com/gesta-db/gesta/client"
	sqldriver "github.com/gesta-db/gesta/client/sqldriver"
	slog "log/slog"
	time "time"
)

func _(v *sqldriver.Connector) {
	var _ **client.Client = &v.Client
	var _ *bool = &v.Stale
	var _ *string = &v.At
	var _ *time.Duration = &v.Timeout
	var _ **slog.Logger = &v.Logger
	_ = *v == *v
	var _ func(sqldriver.Connector, context.Context) (driver.Conn, error) = sqldriver.Connector.Connect
	var _ func(sqldriver.Connector) driver.Driver = sqldriver.Connector.Driver
}

const _ time.Duration = sqldriver.DefaultTimeout

var _ = map[bool]string{false: `the value of sqldriver.DefaultTimeout changed`, sqldriver.DefaultTimeout == 65000000000: ``}
