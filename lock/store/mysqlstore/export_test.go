//go:build integration

package mysqlstore

import "database/sql"

// Pool returns the store's own connections.
func (s *Store) Pool() *sql.DB { return s.db }
