package mysqllock

import (
	"context"
	"errors"

	"database/sql"
)

// write runs f, after migrating the tables if necessary. If the connection is lost, it
// retries f once, so f must be idempotent. op names the operation in errors.
//
// read does the same, but does not use the connections that are reserved for writes.
func (s *Store) write(ctx context.Context, op string, f func() error) error {
	return s.calls.Write(ctx, op, s.once(f))
}

func (s *Store) read(ctx context.Context, op string, f func() error) error {
	return s.calls.Read(ctx, op, s.once(f))
}

func (s *Store) once(f func() error) func() (lost bool, err error) {
	return func() (bool, error) {
		err := f()
		if err == nil || !isConnectionLost(err) {
			return false, err
		}
		// The server may have restarted or failed over, so the idle connections are probably
		// broken too. Setting their limit to 0 closes them.
		s.db.SetMaxIdleConns(0)
		s.db.SetMaxIdleConns(s.options.Pool)
		return true, err
	}
}

func isMissingTable(err error) bool { return errorNumber(err) == noTable }

// transact runs f in a transaction.
func (s *Store) transact(ctx context.Context, f func(*sql.Tx) error) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := f(tx); err != nil {
		// If the rollback fails, the connection is closed, which also aborts the
		// transaction.
		if rollback := tx.Rollback(); !errors.Is(rollback, sql.ErrTxDone) {
			return errors.Join(err, rollback)
		}
		return err
	}
	return tx.Commit()
}
