package sqllog

import "context"

// Exec runs a statement in which @ and # stand for the tables.
func (s *Store) Exec(ctx context.Context, statement string) error {
	_, err := s.db.ExecContext(ctx, s.dialect.expand(statement))
	return err
}
