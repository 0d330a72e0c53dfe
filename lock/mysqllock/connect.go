package mysqllock

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"
)

var errURL = errors.New("mysql: the url can't be read: it must look like mysql://user:password@host:3306/database, " +
	"with special characters percent-encoded and known parameters only")

// Connector returns what connects as a Store with these options does, for other
// tables beside the claims. Pool and NoMigrate say nothing here.
func Connector(o Options) (driver.Connector, error) { return newConnector(&o, new(serverInfo)) }

// newConnector reads the options. Each new connection is noted in l. What the libraries say of a URL may hold the
// password, so it is left out.
func newConnector(o *Options, l *serverInfo) (driver.Connector, error) {
	config, err := parse(o.URL)
	if err != nil {
		return nil, errURL
	}
	if o.TLS != nil {
		config.TLS = o.TLS
	}
	if config.Timeout == 0 {
		config.Timeout = 5 * time.Second
	}
	config.RejectReadOnly = true    // after a failover, try another connection
	config.InterpolateParams = true // saves the trip that prepares
	if config.MaxAllowedPacket == mysql.NewConfig().MaxAllowedPacket {
		config.MaxAllowedPacket = mostPacket // the server's is what counts
	}
	config.Logger = &mysql.NopLogger{}
	if config.Params == nil {
		config.Params = map[string]string{}
	}
	// What does not fit is refused, not cut; each statement and each commit ends what
	// it ends; and no answer leaves rows out. An administrator may have set other
	// defaults, for other programs.
	config.Params["sql_mode"] = "'STRICT_ALL_TABLES'"
	config.Params["autocommit"] = "1"
	config.Params["completion_type"] = "'NO_CHAIN'"
	config.Params["sql_select_limit"] = "18446744073709551615"
	if o.Password != nil {
		if err := config.Apply(mysql.BeforeConnect(passwordFrom(o.Password))); err != nil {
			return nil, fmt.Errorf("mysql: %w", err)
		}
	}
	inner, err := mysql.NewConnector(config)
	if err != nil {
		return nil, errURL
	}
	return connector{inner, l, int64(config.MaxAllowedPacket)}, nil
}

func passwordFrom(ask func(context.Context) (string, error)) func(context.Context, *mysql.Config) error {
	return func(ctx context.Context, config *mysql.Config) (err error) {
		if config.Passwd, err = ask(ctx); err != nil {
			return fmt.Errorf("password: %w", err)
		}
		return nil
	}
}

func parse(text string) (*mysql.Config, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "mysql" || u.Hostname() == "" || strings.Trim(u.Path, "/") == "" {
		return nil, errURL
	}
	// The library reads its own form, which has no escapes but for the
	// database's name; the parts that need some are set afterwards. Not the
	// address: from that it takes the name that a certificate must have.
	config, err := mysql.ParseDSN("tcp(" + net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "3306")) + ")/?" + u.RawQuery)
	if err != nil {
		return nil, err
	}
	config.DBName = strings.Trim(u.Path, "/")
	config.User = u.User.Username()
	config.Passwd, _ = u.User.Password()
	return config, nil
}

// mostPacket is the largest value that servers take for max_allowed_packet.
const mostPacket = 1 << 30

// A connector sets up each new connection.
type connector struct {
	driver.Connector
	learned *serverInfo
	most    int64 // the largest packet that the driver sends
}

// A serverInfo is what new connections have told.
type serverInfo struct {
	packet    atomic.Int64 // how large a statement may be; 0: that is not known yet
	returning atomic.Bool  // see hasReturning
	connected func()       // of each; nil: nobody is
	// endsIdle is told of each that the server will end when it idles. Nil: they are not the
	// store's own, and have no transactions.
	endsIdle func()
}

// setup is told to each new connection. At the servers' own default of isolation, a
// look at a row that is not there locks the gap around it. On a node of a Galera
// cluster, what others have committed is there a little later, unless one waits for
// it: a settle would not find its own begin.
var setup = []string{"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", "SET SESSION wsrep_sync_wait = 1"}

// A replica that vanishes in a transaction would keep its rows locked until TCP gives up, for
// hours. MySQL can't tell such a connection from one that idles in the pool, so there the pool
// lets go of them after mostIdle.
const (
	limitTransaction = "SET SESSION idle_transaction_timeout = 5"
	limitConnection  = "SET SESSION wait_timeout = 30"
	mostIdle         = 25 * time.Second
)

// limitIdling sets the first of these that is taken. A pooler may refuse both; a connection that
// is lost fails its next statement too.
func (c connector) limitIdling(ctx context.Context, e driver.ExecerContext) {
	if _, err := e.ExecContext(ctx, limitTransaction, nil); err == nil {
		return
	}
	if _, err := e.ExecContext(ctx, limitConnection, nil); err == nil {
		c.learned.endsIdle()
	}
}

// hasReturning asks whether INSERT ... RETURNING may be used: by MariaDB from 10.11 on, which
// alone reads the comment, and not on a Galera node, which runs a statement again by itself.
const hasReturning = "SELECT 0 /*M!101100 + (@@global.wsrep_on = 0) */"

// Connect implements driver.Connector.
func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	e, ok := conn.(driver.ExecerContext)
	if !ok {
		return nil, errors.Join(errors.New("the driver can't execute"), conn.Close())
	}
	for _, statement := range setup {
		// MySQL, which is never a Galera node under that name, knows no such variable.
		if _, err := e.ExecContext(ctx, statement, nil); err != nil && numberOf(err) != unknownVariable {
			return nil, errors.Join(err, conn.Close())
		}
	}
	if c.learned.endsIdle != nil {
		c.limitIdling(ctx, e)
	}
	packet, err := number(ctx, conn, "SELECT @@max_allowed_packet")
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	returning, err := number(ctx, conn, hasReturning)
	if err != nil && numberOf(err) != unknownVariable {
		return nil, errors.Join(err, conn.Close())
	}
	c.learned.returning.Store(returning == 1)
	c.learned.packet.Store(min(packet, c.most))
	if c.learned.connected != nil {
		c.learned.connected()
	}
	return conn, nil
}

// number asks a new connection for a number.
func number(ctx context.Context, conn driver.Conn, statement string) (n int64, err error) {
	q, ok := conn.(driver.QueryerContext)
	if !ok {
		return 0, errors.New("the driver can't query")
	}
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
	return 0, fmt.Errorf("%s: %T is no number", statement, row[0])
}
