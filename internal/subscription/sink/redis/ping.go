package redis

import "context"

// Ping implements subscription.Pinger. It uses a command that deliveries also need, because an ACL may deny PING.
func (s *Sink) Ping(ctx context.Context) error {
	_, err := s.do(ctx, "HGET", s.checkpoints, "")
	return err
}
