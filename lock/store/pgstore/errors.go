package pgstore

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"oncegate/lock"
)

// sqlState returns the SQLSTATE of err, or "" if err did not come from the server. See
// "PostgreSQL Error Codes" in the manual.
func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// wrapError classifies err as lock.ErrTooLarge, lock.ErrUnusable (the server is reachable
// but misconfigured) or, by default, lock.ErrUnavailable. An invalid statement gets no
// classification.
func wrapError(op string, err error) error {
	switch state := sqlState(err); state {
	case "25006", // read_only_sql_transaction
		"3D000", // invalid_catalog_name: no such database
		"3F000", // invalid_schema_name
		"42P01", // undefined_table
		"42703", // undefined_column
		"42501": // insufficient_privilege
		return fmt.Errorf("postgres: %s: %w: %w", op, lock.ErrUnusable, err)
	default:
		switch errorClass(state) {
		case "54": // program_limit_exceeded
			return fmt.Errorf("postgres: %s: %w: %w", op, lock.ErrTooLarge, err)
		case "22", // data_exception
			"23", // integrity_constraint_violation
			"42": // syntax_error_or_access_rule_violation
			return fmt.Errorf("postgres: %s: %w", op, err)
		}
	}
	if errors.Is(err, lock.ErrUnusable) || errors.Is(err, lock.ErrUnavailable) {
		return fmt.Errorf("postgres: %s: %w", op, err)
	}
	return fmt.Errorf("postgres: %s: %w: %w", op, lock.ErrUnavailable, err)
}

// errorClass returns the first two characters of an SQLSTATE, or "" if state is not one.
func errorClass(state string) string {
	if len(state) != 5 {
		return ""
	}
	return state[:2]
}

// isSessionShared reports whether a prepared statement is missing, or its name is taken.
func isSessionShared(err error) bool {
	state := sqlState(err)
	return state == "26000" || state == "42P05" // invalid_sql_statement_name, duplicate_prepared_statement
}

// needsReconnect reports whether the server ended the connection, has become read-only, as
// after a failover, or has a table that no longer fits a prepared statement.
func needsReconnect(err error) bool {
	switch state := sqlState(err); state {
	case "25006", // read_only_sql_transaction
		"0A000",                   // feature_not_supported: "cached plan must not change result type"
		"57P01", "57P02", "57P03", // admin_shutdown, crash_shutdown, cannot_connect_now
		"57P05": // idle_session_timeout
		return true
	default:
		return len(state) == 5 && state[:2] == "08" // connection exception
	}
}

// isServerFull reports whether a connection was refused because of a limit on their number.
func isServerFull(err error) bool {
	if _, connecting := errors.AsType[*pgconn.ConnectError](err); !connecting {
		return false
	}
	state := sqlState(err)
	return state == "53300" || state == "08P01" // too_many_connections; PgBouncer has one code for all errors
}

var errUnreplicated = errors.New("the synchronous standby did not confirm the commit")

// unreplicatedKey marks a connection in its CustomData.
const unreplicatedKey = "unreplicated"

// noteUnreplicated marks c if n says that a commit has stopped waiting for the synchronous standby.
// The server reports such a commit as a success, although a failover could lose it. The warning has
// no code of its own, so it is recognized by the function that sends it.
func noteUnreplicated(c *pgconn.PgConn, n *pgconn.Notice) {
	if n.Routine == "SyncRepWaitForLSN" {
		c.CustomData()[unreplicatedKey] = true
	}
}

// takeUnreplicated reports whether noteUnreplicated has marked c, and removes the mark.
func takeUnreplicated(c *pgconn.PgConn) bool {
	_, marked := c.CustomData()[unreplicatedKey]
	delete(c.CustomData(), unreplicatedKey)
	return marked
}

// isUnsupported reports whether the server does not support or does not permit a catalog
// query.
func isUnsupported(err error) bool {
	switch sqlState(err) {
	case "0A000", // feature_not_supported
		"42501",                            // insufficient_privilege
		"42P01", "42703", "42704", "42883": // undefined table, column, object, function
		return true
	}
	return false
}

// isConflict reports whether another session created or changed the same object
// concurrently.
func isConflict(err error) bool {
	switch sqlState(err) {
	case "23505", // unique_violation
		"42P06", "42P07", "42710", // duplicate schema, table, object
		"40001", "40P01", // serialization_failure, deadlock_detected
		"XX000": // internal_error: "tuple concurrently updated"
		return true
	}
	return false
}
