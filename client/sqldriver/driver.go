// Package sqldriver is a read-only database/sql driver for views and the table events. An application passes the client
// that [client.Start] has returned, so that its statements read the build's own definition of each view:
//
//	db := sql.OpenDB(sqldriver.Connector{Client: c})
//
// For programs that declare no views, such as reporting tools, the package registers the name "gesta":
//
//	db, err := sql.Open("gesta", "gesta://:TOKEN@db.example.com:7070?tls=true")
//
// The URL's options are addr (a further node; repeatable), at, stale, timeout (in seconds), tls, tls_ca, tls_cert and
// tls_key.
//
// Statements are typed, and each has its own snapshot, so transactions are refused. Parameters are those of
// [client.Query], or a [driver.Valuer]. A decimal arrives as a string, and JSON as a []byte. A comparison of mismatched
// types fails, and other warnings are logged once. Errors from the node are of the type [*client.Error].
package sqldriver

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/client"
)

// DefaultTimeout is the default of [Connector.Timeout]. A node may wait 30 s for views, and then run a statement for
// 30 s. Its error explains more than a timeout would.
const DefaultTimeout = 65 * time.Second

func init() { sql.Register("gesta", urlDriver{}) }

// Connector is a [driver.Connector] whose connections share a client. Closing the [sql.DB] leaves the client open.
type Connector struct {
	Client *client.Client
	// Stale uses the node's local data, which may miss recent writes.
	Stale bool
	// At runs each statement as of a past point; see [client.Query.At].
	At string
	// Timeout limits each statement whose context has no deadline. The default is DefaultTimeout.
	Timeout time.Duration
	// Logger receives each warning of a statement once, in place of the client's logger. The default is [slog.Default].
	Logger *slog.Logger
}

// Connect implements [driver.Connector].
func (c Connector) Connect(context.Context) (driver.Conn, error) {
	if c.Client == nil {
		return nil, errInvalid("Connector.Client is nil; create one with client.Start or client.New")
	}
	return &conn{connector: c}, nil
}

// Driver implements [driver.Connector].
func (Connector) Driver() driver.Driver { return urlDriver{} }

// urlDriver creates a client for each URL that it opens.
type urlDriver struct{}

func (urlDriver) OpenConnector(url string) (driver.Connector, error) {
	c, err := openURL(url)
	if err != nil {
		return nil, err
	}
	return owningConnector{c}, nil
}

// Open is called only by wrappers of drivers, because database/sql prefers OpenConnector.
func (urlDriver) Open(url string) (driver.Conn, error) {
	c, err := openURL(url)
	if err != nil {
		return nil, err
	}
	return &conn{connector: c, ownsClient: true}, nil
}

// owningConnector closes its client when the sql.DB is closed.
type owningConnector struct{ Connector }

func (c owningConnector) Close() error { return c.Client.Close() }

func errInvalid(format string, args ...any) error {
	return &client.Error{Code: client.CodeInvalid, Message: fmt.Sprintf(format, args...)}
}
