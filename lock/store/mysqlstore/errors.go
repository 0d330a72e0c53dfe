package mysqlstore

import (
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/go-sql-driver/mysql"

	"oncegate/lock"
)

// errorNumber returns the server's error number, or 0 if err did not come from the server.
// See "Server Error Message Reference" in the MySQL manual, and "MariaDB Error Codes".
func errorNumber(err error) uint16 {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return e.Number
	}
	return 0
}

const (
	duplicateKey    = 1062
	noTable         = 1146
	unknownVariable = 1193
	deadlock        = 1213
)

// tooLarge reports whether a statement exceeded a size limit of the server or the driver.
func tooLarge(err error) bool {
	switch errorNumber(err) {
	case 1153, 1301, // larger than max_allowed_packet
		1118, // a row larger than the redo log allows
		1197: // a transaction larger than max_binlog_cache_size
		return true
	}
	return errors.Is(err, mysql.ErrPktTooLarge) || errors.Is(err, lock.ErrTooLarge)
}

// wrapError classifies err as lock.ErrTooLarge, lock.ErrUnusable (the server is reachable
// but misconfigured) or, by default, lock.ErrUnavailable. An invalid statement gets no
// classification.
func wrapError(op string, err error) error {
	if tooLarge(err) {
		return fmt.Errorf("mysql: %s: %w: %w", op, lock.ErrTooLarge, err)
	}
	switch errorNumber(err) {
	case 1044, 1142, 1143, 1227, // access denied
		1049,             // no such database
		1054,             // no such column
		1146,             // no such table
		1290, 1792, 1836, // read-only
		1665: // the binary log format does not support READ COMMITTED
		return fmt.Errorf("mysql: %s: %w: %w", op, lock.ErrUnusable, err)
	case 1064, // syntax error
		duplicateKey,
		1048, 1264, 1366, // NULL, out of range, wrong value
		1406: // too long
		return fmt.Errorf("mysql: %s: %w", op, err)
	}
	if errors.Is(err, lock.ErrUnusable) || errors.Is(err, lock.ErrUnavailable) {
		return fmt.Errorf("mysql: %s: %w", op, err)
	}
	return fmt.Errorf("mysql: %s: %w: %w", op, lock.ErrUnavailable, err)
}

// isConnectionLost reports whether a retry on another connection may succeed.
func isConnectionLost(err error) bool {
	if tooLarge(err) {
		return false
	}
	switch errorNumber(err) {
	case 0:
	case 1053, 1927, // the server shuts down; the connection was killed
		4031, // MySQL closed an idle connection
		1047: // the Galera node is not connected to its cluster
		return true
	default:
		return false
	}
	_, network := errors.AsType[net.Error](err)
	return network || errors.Is(err, mysql.ErrInvalidConn) || errors.Is(err, driver.ErrBadConn) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// isServerFull reports whether a connection was refused because of a limit on their number.
func isServerFull(err error) bool {
	switch errorNumber(err) {
	case 1040, // max_connections
		1203, 1226: // max_user_connections, of the server or of the account
		return true
	}
	return false
}

// isConflict reports whether a transaction failed because of a concurrent writer and can be
// retried.
func isConflict(err error) bool {
	switch errorNumber(err) {
	case duplicateKey,
		1205, // lock wait timeout
		deadlock,
		1020: // MariaDB: the row has changed since it was read
		return true
	}
	return false
}
