package pgstore

import (
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"oncegate/lock/store/internal/sqlstore"
)

// scan reads a record whose columns end with [moments]. It converts the timestamps itself,
// because the server takes longer to plan their conversion than to find the row.
func scan(row pgx.CollectableRow) (sqlstore.Row, error) { return sqlstore.Scan(microsRow{row}) }

// A microsRow scans each timestamp into an int64, as Unix microseconds.
type microsRow struct{ pgx.CollectableRow }

func (r microsRow) Scan(to ...any) error {
	for i, field := range r.FieldDescriptions() {
		if n, ok := to[i].(*int64); ok && field.DataTypeOID == pgtype.TimestamptzOID {
			to[i] = (*unixMicros)(n)
		}
	}
	return r.CollectableRow.Scan(to...)
}

// unixMicros is a timestamp in Unix microseconds. It stays zero for NULL.
type unixMicros int64

// ScanTimestamptz implements pgtype.TimestamptzScanner.
func (m *unixMicros) ScanTimestamptz(t pgtype.Timestamptz) error {
	if t.Valid {
		*m = unixMicros(t.Time.UnixMicro())
	}
	return nil
}
