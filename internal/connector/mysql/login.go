package mysql

import (
	"errors"
	"fmt"
	"slices"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
)

// loginRejections lists the errors with which a server rejects a credential.
var loginRejections = []uint16{
	1045, 1698, // wrong password
	1130,       // no account for this host
	1820, 1862, // expired password
	3118, 3955, 4150, 4151, // locked account
}

// Account returns the address's account, which is the same for all databases of a server.
func (a *Address) Account(logins *login.Registry, secrets redact.Redactor) *login.Account {
	name := fmt.Sprintf("mysql %q %s %q %s", a.Host, a.Port, a.User, login.DescribeTLS(a.TLS))
	return logins.Account(login.Credential{Account: name, Secret: a.Password}, func(err error) string {
		var server *driver.MySQLError
		if !errors.As(err, &server) || !slices.Contains(loginRejections, server.Number) {
			return ""
		}
		return fmt.Sprintf("%s (%d)", secrets.Redact(server.Message), server.Number)
	})
}
