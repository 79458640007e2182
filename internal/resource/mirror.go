package resource

// IsMirror reports whether the subscription keeps copies of captured tables.
func (s *Subscription) IsMirror() bool {
	if s.To == nil {
		return false
	}
	rows := s.To.TableMapping()
	return rows != nil && rows.Mirror
}

// checkMirror rejects the settings under which a mirror would apply only a part of a source transaction.
func (s *Subscription) checkMirror(report reportFunc) {
	for _, filter := range []struct {
		field string
		set   bool
	}{{"types", len(s.Types) > 0}, {"tags", len(s.Tags) > 0}, {"key_prefix", s.KeyPrefix != ""}, {"where", s.Where != ""}} {
		if filter.set {
			report(filter.field, "cannot be combined with mirror, which applies every change; select tables with topic or topics instead")
		}
	}
	if s.WithState {
		report("with_state", "cannot be combined with mirror, because captured rows are not entities")
	}
	if s.Lanes > 1 {
		report("lanes", "is %d, but a mirror applies transactions in order, in one lane; remove lanes", s.Lanes)
	}
	if s.Order == OrderStrict {
		report("order", "cannot be strict for a mirror, which delivers whole transactions in log order; remove order")
	}
	if s.OnError != OnErrorWait && s.OnError != OnErrorStop {
		report("on_error", "cannot be %s for a mirror, because that would apply a part of a transaction; use wait or stop", s.OnError)
	}
}
