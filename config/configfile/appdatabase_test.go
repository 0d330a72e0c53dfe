package configfile

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestStoreFromLaravelVariables(t *testing.T) {
	const login = " DB_DATABASE=shop DB_USERNAME=app DB_PASSWORD=p@ss/#"
	for variables, want := range map[string]string{
		"DB_CONNECTION=pgsql DB_HOST=db DB_PORT=6432" + login:     "postgres://app:p%40ss%2F%23@db:6432/shop",
		"DB_HOST=db:3307 DB_PORT=3306" + login:                    "mysql://app:p%40ss%2F%23@db:3307/shop",
		"DB_HOST=[::1]:3307" + login:                              "mysql://app:p%40ss%2F%23@[::1]:3307/shop",
		"DB_CONNECTION=mariadb DB_HOST=::1" + login:               "mysql://app:p%40ss%2F%23@[::1]:3306/shop",
		"DB_CONNECTION=pgsql DB_HOST=/run/postgresql" + login:     "postgres://app:p%40ss%2F%23@/shop?host=%2Frun%2Fpostgresql&port=5432",
		"DB_CONNECTION=mysql DB_SOCKET=/run/my.sock" + login:      "mysql://app:p%40ss%2F%23@/shop?unix_socket=%2Frun%2Fmy.sock",
		"DB_CONNECTION=pgsql DB_SSLMODE=verify-full" + login:      "postgres://app:p%40ss%2F%23@127.0.0.1:5432/shop?sslmode=verify-full",
		"DB_HOST=db DB_DATABASE=shop DB_PASSWORD=":                "mysql://root@db:3306/shop",
		"DB_HOST=db DB_DATABASE=shop MYSQL_ATTR_SSL_CA=/ca.pem":   "mysql://root@db:3306/shop?tls=true",
		"DB_URL=pgsql://u:p@one/shop DB_HOST=two":                 "postgres://u:p@one/shop",
		"DATABASE_URL=mysql2://one/shop" + login:                  "mysql://app:p%40ss%2F%23@one/shop",
		"DB_HOST=db ONCEGATE_STORE_USER=gate" + login:             "mysql://gate@db:3306/shop",
		"DB_CONNECTION=sqlite DB_HOST=db DB_DATABASE=/app/db.sql": "/srv/oncegate.db",
		"DB_URL=sqlite:///app/db.sql":                             "/srv/oncegate.db",
		"":                                                        "/srv/oncegate.db",
	} {
		c, err := Load(Options{Env: strings.Fields("ONCEGATE_STORE=laravel ONCEGATE_STATE_DIR=/srv " + variables)}, SectionState, SectionStore)
		if err != nil {
			t.Errorf("%s: cannot load the store: %v", variables, err)
		} else if got := c.Store.URL + c.Store.Path; got != want {
			t.Errorf("%s: got the store %s, want %s", variables, got, want)
		}
	}
}

func TestStoreRejectsUnusableLaravelVariables(t *testing.T) {
	for variables, want := range map[string]string{
		"DB_CONNECTION=sqlsrv DB_DATABASE=shop": "DB_CONNECTION",
		"DB_CONNECTION=mysql":                   "DB_DATABASE",
	} {
		_, err := Load(Options{Env: strings.Fields("ONCEGATE_STORE=laravel ONCEGATE_STATE_DIR=/srv " + variables)}, SectionState, SectionStore)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got the error %v, want one that names %s", variables, err, want)
		}
	}
}

func TestStoreUsesTLSIfLaravelDoes(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("ca.pem", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const present, absent = " MYSQL_ATTR_SSL_CA=ca.pem", " MYSQL_ATTR_SSL_CA=absent.pem"
	for variables, want := range map[string]string{
		"DB_HOST=db DB_DATABASE=shop" + present:                    "ssl-ca=ca.pem",
		"DB_URL=mysql://db/shop" + present:                         "ssl-ca=ca.pem",
		"DATABASE_URL=mariadb://db/shop" + present:                 "ssl-ca=ca.pem",
		"DB_URL=mysql://db/shop?ssl-mode=REQUIRED" + present:       "ssl-ca=ca.pem&ssl-mode=REQUIRED",
		"DB_URL=mysql://db/shop?ssl-ca=own.pem" + present:          "ssl-ca=own.pem",
		"DB_URL=mysql://db/shop" + absent:                          "tls=true",
		"DB_URL=mysql://db/shop?tls=false" + absent:                "tls=true",
		"DB_URL=mysql://db/shop?ssl-mode=PREFERRED" + absent:       "ssl-mode=PREFERRED&tls=true",
		"DB_URL=mysql://db/shop?ssl-mode=REQUIRED" + absent:        "ssl-mode=REQUIRED",
		"DB_URL=mysql://db/shop MYSQL_ATTR_SSL_CA=false":           "",
		"DB_SOCKET=my.sock DB_DATABASE=shop" + present:             "unix_socket=my.sock",
		"DB_URL=mysql://db/shop DB_SSLMODE=require":                "",
		"DB_URL=pgsql://db/shop" + present:                         "",
		"DB_URL=pgsql://db/shop DB_SSLMODE=require":                "sslmode=require",
		"DB_URL=pgsql://db/shop?port=1 DB_SSLMODE=require":         "port=1&sslmode=require",
		"DB_URL=pgsql://db/shop?sslmode=require DB_SSLMODE=prefer": "sslmode=require",
	} {
		c, err := Load(Options{Env: strings.Fields("ONCEGATE_STORE=laravel ONCEGATE_STATE_DIR=/srv " + variables)}, SectionState, SectionStore)
		if err != nil {
			t.Errorf("%s: cannot load the store: %v", variables, err)
		} else if _, got, _ := strings.Cut(c.Store.URL, "?"); got != want {
			t.Errorf("%s: got the parameters %q, want %q", variables, got, want)
		}
	}
}

// docker run --env-file keeps the quotes of a .env file. The app works, because env() removes them.
func TestStoreReadsQuotedVariablesAsLaravelDoes(t *testing.T) {
	const variables = `DB_CONNECTION="mysql" DB_HOST="db" DB_DATABASE='shop' DB_USERNAME="app" DB_PASSWORD="pw" DB_SOCKET="" DB_URL=(null)`
	c, err := Load(Options{Env: strings.Fields("ONCEGATE_STORE=laravel ONCEGATE_STATE_DIR=/srv " + variables)}, SectionState, SectionStore)
	if err != nil {
		t.Fatal(err)
	}
	if want := "mysql://app:pw@db:3306/shop"; c.Store.URL != want {
		t.Errorf("got the store %s, want %s", c.Store.URL, want)
	}
}
