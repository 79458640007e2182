package view

// SimulateWaitingQuery acts as if a query waited for a runner that needs the writer. A goroutine that really waited for
// that lock would stop virtual time.
func (s *Store) SimulateWaitingQuery() {
	s.waiters.recordWait()
	s.tables.inspect(func() { s.tables.file().AddWaitingRunners(1) })
}
