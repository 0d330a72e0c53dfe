package sqllog

import (
	"context"
	"database/sql/driver"

	"github.com/jackc/pgx/v5/stdlib"

	"oncegate/lock/store/pgstore"
)

// A committingConnector wraps a connector of [stdlib], so that a pooler cannot leave a write
// uncommitted. See [pgstore.CommitIfOpen].
type committingConnector struct{ driver.Connector }

// Connect implements driver.Connector.
func (c committingConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return committingConn{conn.(*stdlib.Conn)}, nil
}

type committingConn struct{ *stdlib.Conn }

// ExecContext implements driver.ExecerContext. It ends any transaction, so the log cannot use sql.Tx.
func (c committingConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	result, err := c.Conn.ExecContext(ctx, query, args)
	if err != nil {
		return nil, err
	}
	return result, pgstore.CommitIfOpen(ctx, c.Conn.Conn())
}
