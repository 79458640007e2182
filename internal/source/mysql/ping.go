package mysql

import "context"

// Ping implements source.Pinger.
func (cn *Connector) Ping(ctx context.Context) error {
	f, err := cn.connect(ctx)
	defer f.disconnect()
	if err != nil {
		return classify(err, cn.secrets)
	}
	return nil
}
