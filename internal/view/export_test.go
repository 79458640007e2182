package view

// SimulateWaitingQuery acts as if a query waited for a runner that needs the writer. A goroutine that really waited for
// that lock would stop virtual time.
func (s *Store) SimulateWaitingQuery() {
	s.waiters.RecordWait()
	s.tables.Inspect(func() { s.tables.File().AddWaitingRunners(1) })
}
