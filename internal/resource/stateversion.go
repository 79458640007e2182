package resource

// checkStateVersion rejects a state version in a view or subscription that reads no states.
func checkStateVersion(report reportFunc, version *uint32, withState bool) {
	if version != nil && !withState {
		report("state_version", "requires with_state: true; add that, or remove state_version")
	}
}

// StateTable returns the mapping of a SQL or Redis sink that receives states and updates rows by key, or nil.
func (s *Subscription) StateTable() *Table {
	if table := s.To.TableMapping(); s.WithState && table != nil && len(table.Upsert) > 0 {
		return table
	}
	return nil
}
