package mysqlstore

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"
)

var errURL = errors.New("mysql: invalid URL: use the form mysql://user:password@host:3306/database, " +
	"percent-encode special characters, and check the parameter names")

// Connector returns a connector with the same connection settings as a Store, for access to
// other tables in the database. It ignores Pool and NoMigrate.
func Connector(o Options) (driver.Connector, error) { return newConnector(&o, new(serverInfo)) }

// newConnector returns a connector that records the server's properties in info. It does not
// wrap URL parsing errors, because they may contain the password.
func newConnector(o *Options, info *serverInfo) (driver.Connector, error) {
	config, err := ParseURL(o.URL)
	if err != nil {
		return nil, err
	}
	if config.DBName == "" {
		return nil, errURL
	}
	if config.Timeout == 0 {
		config.Timeout = 5 * time.Second
	}
	config.RejectReadOnly = true    // after a failover, try another connection
	config.InterpolateParams = true // avoids a round trip to prepare each statement
	if config.MaxAllowedPacket == mysql.NewConfig().MaxAllowedPacket {
		config.MaxAllowedPacket = maxPacket // only the server's limit should apply
	}
	config.Logger = &mysql.NopLogger{}
	config.Params = lowercaseNames(config.Params)
	// Override server defaults that may have been changed for other programs. We need errors
	// instead of truncated values, autocommit, no chained transactions and no implicit row
	// limit.
	config.Params["sql_mode"] = "'STRICT_ALL_TABLES'"
	config.Params["autocommit"] = "1"
	config.Params["completion_type"] = "'NO_CHAIN'"
	config.Params["sql_select_limit"] = "9223372036854775807" // Vitess rejects larger values
	// The driver's escaping of parameters is unsafe in some character sets, such as GBK, so it
	// refuses them. Every column is binary, and the URL's choice can be ignored.
	if err := config.Apply(mysql.Charset("utf8mb4", "")); err != nil {
		return nil, errURL
	}
	config.Params["character_set_client"] = "utf8mb4"
	// A statement can wait for a table's lock, as all writes do during a default mysqldump. MySQL
	// does not notice that its caller has disconnected, and would keep the connection for a year.
	// Vitess accepts this setting, but ignores it.
	config.Params["lock_wait_timeout"] = "5"
	inner, err := mysql.NewConnector(config)
	if err != nil {
		return nil, errURL
	}
	return connector{Connector: inner, server: info, limit: int64(config.MaxAllowedPacket), timeout: config.Timeout}, nil
}

// lowercaseNames returns a copy of variables, which may be nil, with lowercase names. The server ignores
// the case of a name, and the driver sets variables in a random order. A URL with autoCommit=false
// could otherwise override autocommit, so that a write is confirmed but never committed.
func lowercaseNames(variables map[string]string) map[string]string {
	lower := make(map[string]string, len(variables))
	for name, value := range variables {
		lower[strings.ToLower(name)] = value
	}
	return lower
}

// ParseURL converts mysql://user:password@host:3306/database to the driver's configuration. Besides
// the driver's parameters, it accepts unix_socket, ssl-mode, and ssl-ca, whose file it reads. Its error
// never quotes the URL.
func ParseURL(text string) (*mysql.Config, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "mysql" || u.Hostname()+u.Query().Get("unix_socket") == "" {
		return nil, errURL
	}
	query := strings.ReplaceAll(u.RawQuery, "/", "%2F") // the driver splits a DSN at its last slash
	// The driver's DSN format cannot escape credentials, so they are set after parsing. The
	// address must be in the DSN, because the driver derives the TLS server name from it.
	config, err := mysql.ParseDSN("tcp(" + net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "3306")) + ")/?" + query)
	if err != nil {
		return nil, errURL
	}
	if err := configureTLS(config); err != nil {
		return nil, err
	}
	if socket := config.Params["unix_socket"]; socket != "" {
		config.Net = "unix"
		config.Addr = socket
	}
	delete(config.Params, "unix_socket") // the driver would set it as a system variable
	config.DBName = strings.Trim(u.Path, "/")
	config.User = u.User.Username()
	config.Passwd, _ = u.User.Password()
	return config, nil
}

// maxPacket is the largest valid value of max_allowed_packet.
const maxPacket = 1 << 30

// A connector sets up each new connection.
type connector struct {
	driver.Connector
	server  *serverInfo
	limit   int64         // the largest packet that the driver sends
	timeout time.Duration // for all of Connect; the driver applies it only to dialing
}

// A serverInfo contains the server properties that were read on connecting, and settings
// for new connections.
type serverInfo struct {
	packet     atomic.Int64  // maximum statement size in bytes; 0 until known
	generation atomic.Uint64 // the number of calls to Store.Reconnect
	connected  func()        // called for each new connection; may be nil
	// transactions is true if the connections run transactions, and so need a timeout that ends
	// abandoned ones. The callers of [Connector] run none.
	transactions bool
}

// setup is run on each new connection. READ COMMITTED avoids the gap locks that the default
// isolation level takes for missing rows. wsrep_sync_wait makes a Galera node catch up with
// other nodes before a read. Without it, an outcome might not find its claim.
var setup = []string{"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", "SET SESSION wsrep_sync_wait = 1"}

// If oncegate's host disappears during a transaction, its rows stay locked until TCP times
// out, which can take hours. MariaDB can time out idle transactions. MySQL can only time out
// idle connections, which the pool closes first, after storekit.MaxIdleTime.
const (
	limitTransaction = "SET SESSION idle_transaction_timeout = 5"
	limitConnection  = "SET SESSION wait_timeout = 30"
)

// setIdleTimeout asks the server to close the connection if it is idle in a transaction
// (MariaDB) or, failing that, if it is idle at all (MySQL). Errors are ignored: a pooler may
// reject both settings, and a broken connection also fails its next statement.
func setIdleTimeout(ctx context.Context, e driver.ExecerContext) {
	if _, err := e.ExecContext(ctx, limitTransaction, nil); err != nil {
		_, _ = e.ExecContext(ctx, limitConnection, nil)
	}
}

// Connect implements driver.Connector.
func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	generation := c.server.generation.Load()
	opened, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	inner, ok := opened.(driverConn)
	if !ok {
		return nil, errors.Join(errors.New("the driver's connection lacks a required method"), opened.Close())
	}
	conn := &connection{driverConn: inner, server: c.server, generation: generation}
	for _, statement := range setup {
		// MySQL does not have the wsrep_sync_wait variable.
		if _, err := conn.ExecContext(ctx, statement, nil); err != nil && errorNumber(err) != unknownVariable {
			return nil, errors.Join(err, conn.Close())
		}
	}
	if c.server.transactions {
		setIdleTimeout(ctx, conn)
	}
	packet, err := queryInt(ctx, conn, "SELECT @@max_allowed_packet")
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	c.server.packet.Store(min(packet, c.limit))
	if c.server.connected != nil {
		c.server.connected()
	}
	return conn, nil
}

// A driverConn has the methods of the driver's connections that database/sql looks for.
type driverConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.NamedValueChecker
	driver.Pinger
	driver.QueryerContext
	driver.SessionResetter
	driver.Validator
}

// A connection does not return to the pool if it was in use during Store.Reconnect.
type connection struct {
	driverConn
	server     *serverInfo
	generation uint64 // server.generation when the connection was opened
}

// IsValid implements driver.Validator.
func (c *connection) IsValid() bool {
	return c.generation == c.server.generation.Load() && c.driverConn.IsValid()
}

// QueryContext implements driver.QueryerContext. ctx also limits the Close of the result.
func (c *connection) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	rows, err := c.driverConn.QueryContext(ctx, query, args)
	if err != nil {
		return nil, err
	}
	return drainingRows{rows}, nil
}

// A drainingRows reads to the end of its result before it closes. The driver's Close would stop
// watching the query's context first, and then wait for the rest without a deadline.
type drainingRows struct{ driver.Rows }

// Close implements driver.Rows.
func (r drainingRows) Close() error {
	row := make([]driver.Value, len(r.Columns()))
	var err error
	for err == nil {
		err = r.Next(row)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return cmp.Or(err, r.Rows.Close())
}

// queryInt runs a query that returns one integer.
func queryInt(ctx context.Context, q driver.QueryerContext, statement string) (n int64, err error) {
	rows, err := q.QueryContext(ctx, statement, nil)
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	row := make([]driver.Value, len(rows.Columns()))
	if err := rows.Next(row); err != nil {
		return 0, err
	}
	switch v := row[0].(type) {
	case int64:
		return v, nil
	case uint64:
		return int64(v), nil
	case []byte:
		return strconv.ParseInt(string(v), 10, 64)
	}
	return 0, fmt.Errorf("%s: got %T, want an integer", statement, row[0])
}
