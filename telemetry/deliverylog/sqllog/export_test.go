package sqllog

import "context"

// Exec runs an SQL statement, after replacing @ with the name of the entries table and #
// with the name of the tags table.
func (s *Store) Exec(ctx context.Context, statement string) error {
	_, err := s.db.ExecContext(ctx, s.dialect.expand(statement))
	return err
}
