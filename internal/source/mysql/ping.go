package mysql

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/login"
)

// Ping implements source.Pinger.
func (cn *Connector) Ping(ctx context.Context) error {
	f, err := cn.connect(ctx)
	defer f.disconnect()
	if err != nil {
		return classify(err, cn.secrets)
	}
	return nil
}

// Account implements login.Holder.
func (cn *Connector) Account() *login.Account { return cn.account }
