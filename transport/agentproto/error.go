package agentproto

import "cmp"

// An Error is a code that explains why a request to the PHP agent failed.
type Error string

// Errors that the PHP agent reports. Each means that the request did not run the app's handler.
const (
	ErrBadTicket           Error = "bad_ticket"
	ErrUnreadableKey       Error = "unreadable_key"
	ErrExpiredTicket       Error = "expired_ticket"
	ErrWrongBody           Error = "wrong_body"
	ErrMissingTable        Error = "missing_table"
	ErrUnsupportedDatabase Error = "unsupported_database"
	ErrDatabaseUnreachable Error = "database_unreachable"
	ErrCannotGiveWay       Error = "cannot_give_way"
	ErrSingleWriter        Error = "single_writer"
	ErrPreload             Error = "preload"
	ErrOldJIT              Error = "old_jit"
	ErrOctane              Error = "octane"
	ErrDoctrine            Error = "doctrine"
	ErrOldVersion          Error = "old_version"
	ErrNotLaravel          Error = "not_laravel"
)

// Errors for a response whose outcome header is missing or invalid. The app's handler may or
// may not have run.
const (
	ErrNoOutcome  Error = "no_outcome"
	ErrBadOutcome Error = "bad_outcome"
)

// unsignedErrors are those that the PHP agent may report in ErrorHeader.
var unsignedErrors = []Error{ErrBadTicket, ErrUnreadableKey, ErrOldVersion}

var messages = map[Error]string{
	ErrBadTicket:           "the PHP agent rejected the ticket's signature; run `oncegate init --apply` if you use init, or else give agent_key_file and PHP's oncegate.key_file the same key",
	ErrUnreadableKey:       "the PHP agent cannot read its key; run `oncegate init --apply` if you use init, or else let PHP's user read the file in oncegate.key_file",
	ErrExpiredTicket:       "the ticket expired before the PHP agent received it; check PHP's request backlog, app_limit and the clocks of both hosts",
	ErrWrongBody:           "the PHP agent received a different request from the one that oncegate sent; check for a proxy that modifies requests",
	ErrMissingTable:        "the table oncegate_markers is missing from the app's database; let the app's database user create tables, or run the SQL that `oncegate doctor` prints",
	ErrUnsupportedDatabase: "the PHP agent does not support the app's default database connection; use PostgreSQL, MariaDB, MySQL or SQLite, and check PHP's error log for the reason",
	ErrDatabaseUnreachable: "the PHP agent cannot use the app's database; check the database and PHP's error log",
	ErrCannotGiveWay:       "agent: transaction is not safe on this MySQL server, because a handler's locks could make pages fail with deadlocks; use agent: track, or see docs/reference/agent.md#mysql",
	ErrSingleWriter:        "agent: transaction is not safe if the app uses SQLite, because a handler would lock the whole database and could make pages fail; use agent: track",
	ErrPreload:             "the PHP agent does not work with opcache.preload; remove that setting from PHP, or set agent: off",
	ErrOldJIT:              "the PHP agent does not work with the tracing JIT before PHP 8.2; set opcache.jit=function in php.ini, upgrade PHP, or set agent: off",
	ErrOctane:              "the PHP agent does not work with Laravel Octane; use PHP-FPM for this route, or set agent: off",
	ErrDoctrine:            "the PHP agent cannot see the writes of laravel-doctrine/orm, so a failed event can repeat them; set agent: off",
	ErrOldVersion:          "the PHP agent needs PHP 8 and Laravel 8.17 or later; set agent: off, which still stops duplicates",
	ErrNotLaravel:          "the request did not start a Laravel app; check the upstream and PHP's error log",
	ErrNoOutcome:           "the PHP agent did not respond; check that auto_prepend_file loads the agent, that the app does not use Octane, and that the web server passes " + Path + " to Laravel (see agent_prefix)",
	ErrBadOutcome:          "the PHP agent's response is invalid; check that the agent and oncegate have the same version and key",
}

// Error describes the problem and its fix. The text never comes from the app.
func (e Error) Error() string { return cmp.Or(messages[e], messages[ErrBadOutcome]) }

// A MissingTableError is an [ErrMissingTable] that includes its fix.
type MissingTableError struct {
	// SQL is one line of statements that create the table and let the app's database user use it.
	SQL string
}

func (e *MissingTableError) Error() string { return ErrMissingTable.Error() }
func (e *MissingTableError) Unwrap() error { return ErrMissingTable }

// Advice tells an operator how to create the table by hand.
func (e *MissingTableError) Advice() string {
	return "if the app's database user may not create tables, run this in the app's database as an administrator: " + e.SQL
}
