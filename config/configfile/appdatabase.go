package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// frameworkOptions are the parameters of a database URL that configure Laravel, Doctrine, Prisma or
// Rails. A driver would send them to the server as settings, and the server would refuse to connect.
var frameworkOptions = []string{
	"charset", "engine", "prefix", "prefix_indexes", "sticky", "strict",
	"serverVersion",
	"connection_limit", "pgbouncer", "pool_timeout",
	"encoding", "pool", "reconnect",
}

// adaptAppURL changes a URL that was written for an app's framework into one that the store's driver
// accepts. It keeps unknown parameters, because dropping a misspelt TLS option would be unsafe.
func adaptAppURL(u *url.URL) {
	_, scheme, known := driverForScheme(u.Scheme)
	if !known {
		return
	}
	u.Scheme = scheme

	var kept []string
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		switch name, value, _ := strings.Cut(parameter, "="); {
		case slices.Contains(frameworkOptions, name):
		case name == "collation" && scheme != "mysql", name == "timezone" && scheme != "postgres":
		case parameter == "schema=public": // the default, which a pooler would refuse to set
		case name == "schema":
			kept = append(kept, "search_path="+value)
		default:
			kept = append(kept, parameter)
		}
	}
	u.RawQuery = strings.Join(kept, "&")
}

// laravelStore returns the URL for `store: laravel`, from the variables that Laravel's default
// config/database.php reads. If the app has no database server, it returns "sqlite": the app's own
// SQLite file cannot be shared, because a handler locks it.
func (l *loader) laravelStore() (string, error) {
	text := cmp.Or(l.appVariable("DB_URL"), l.appVariable("DATABASE_URL"))
	connection := l.appVariable("DB_CONNECTION")
	if connection == "" && cmp.Or(l.appVariable("DB_HOST"), l.appVariable("DB_SOCKET")) != "" {
		connection = "mysql" // the default before Laravel 11
	}
	// The installed file is not the app's, so a lack of variables says nothing about the app.
	if text == "" && connection == "" && l.vars.installedDir != "" {
		return "", fmt.Errorf("is laravel, but %s sets no database; copy the app's DB_* variables to that file", l.vars.installedFile())
	}
	if strings.HasPrefix(cmp.Or(text, connection, "sqlite"), "sqlite") {
		return "sqlite", nil
	}

	u, err := url.Parse(text)
	if err != nil {
		return "", errors.New("the app's DB_URL or DATABASE_URL is not a valid URL; percent-encode special characters in its password")
	}
	if text == "" {
		if u, err = l.laravelServer(connection); err != nil {
			return "", err
		}
	}
	switch _, scheme, _ := driverForScheme(u.Scheme); scheme {
	case "postgres":
		l.addPostgresTLS(u)
	case "mysql":
		l.addMySQLTLS(u)
	}
	switch {
	case l.store.User != nil:
		u.User = nil // oncegate has an account of its own
	case u.User == nil:
		u.User = url.User(cmp.Or(l.appVariable("DB_USERNAME"), "root"))
		if password := l.appVariable("DB_PASSWORD"); password != "" {
			u.User = url.UserPassword(u.User.Username(), password)
		}
	}
	return u.String(), nil
}

// laravelServer returns the URL, without credentials, of the named Laravel connection.
func (l *loader) laravelServer(connection string) (*url.URL, error) {
	database := l.appVariable("DB_DATABASE")
	if database == "" {
		return nil, errors.New("the app's DB_DATABASE is not set; set it, or use the database's URL as the store")
	}
	u := &url.URL{Scheme: connection, Path: "/" + database}
	host := strings.Trim(cmp.Or(l.appVariable("DB_HOST"), "127.0.0.1"), "[]")
	query := url.Values{}
	switch connection {
	case "pgsql":
		port := cmp.Or(l.appVariable("DB_PORT"), "5432")
		if strings.HasPrefix(host, "/") {
			query.Set("host", host)
			query.Set("port", port)
		} else {
			u.Host = net.JoinHostPort(host, port)
		}
	case "mysql", "mariadb":
		_, port, _ := net.SplitHostPort(l.appVariable("DB_HOST")) // it usually has no port
		switch socket := l.appVariable("DB_SOCKET"); {
		case socket != "":
			query.Set("unix_socket", socket)
		case port != "":
			u.Host = l.appVariable("DB_HOST") // PHP's driver prefers this port to DB_PORT
		default:
			u.Host = net.JoinHostPort(host, cmp.Or(l.appVariable("DB_PORT"), "3306"))
		}
	default:
		return nil, errors.New("the app's DB_CONNECTION is not pgsql, mysql, mariadb or sqlite; use a database's URL as the store")
	}
	u.RawQuery = query.Encode()
	return u, nil
}

// addPostgresTLS adds the app's DB_SSLMODE to u. As in Laravel, the URL's own sslmode has priority.
func (l *loader) addPostgresTLS(u *url.URL) {
	if mode := l.appVariable("DB_SSLMODE"); mode != "" && !u.Query().Has("sslmode") {
		u.RawQuery = strings.TrimPrefix(u.RawQuery+"&sslmode="+url.QueryEscape(mode), "&")
	}
}

// addMySQLTLS makes u require TLS if the app sets MYSQL_ATTR_SSL_CA. A parameter of the URL cannot
// turn TLS off, because Laravel ignores it.
func (l *loader) addMySQLTLS(u *url.URL) {
	file, query := l.appVariable("MYSQL_ATTR_SSL_CA"), u.Query()
	if slices.Contains(falseInLaravel, file) || query.Has("ssl-ca") || query.Get("unix_socket") != "" {
		return
	}
	if !filepath.IsAbs(file) {
		file = filepath.Join(filepath.Dir(l.vars.fileName), file)
	}
	switch mode := strings.ToLower(cmp.Or(query.Get("tls"), query.Get("ssl-mode"))); {
	case isReadableFile(file):
		query.Set("ssl-ca", file)
	case mode == "required", mode == "skip-verify": // already encrypted
	default:
		// The file may exist only in the app's container. It is often the system's list of authorities.
		query.Set("tls", "true")
	}
	u.RawQuery = query.Encode()
}

// falseInLaravel lists the values of a variable for which Laravel leaves a PDO option unset.
var falseInLaravel = []string{"", "0", "false"}

func isReadableFile(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(path)
	return err == nil && f.Close() == nil
}

// appVariable returns a variable from the environment or the .env file as Laravel's env() does, or ""
// if it is unset or null.
func (l *loader) appVariable(name string) string {
	if text, set := l.vars.env[name]; set {
		return dotenvValue{text: text}.interpreted().text
	}
	return l.vars.file.values[name].text
}
