//go:build integration && currentstores

package testenv_test

import (
	"database/sql"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
)

// If a downloaded server is missing, the tests fall back to Debian's, and would pass without
// testing anything new.
func TestServersHaveTheDownloadedVersions(t *testing.T) {
	want := strings.Fields(os.Getenv("TESTENV_VERSIONS"))
	for name, version := range map[string]string{
		"postgresql":      sqlVersion(t, "pgx", testenv.Postgres(t).URL("postgres"), "SHOW server_version"),
		"mysql-server":    sqlVersion(t, "mysql", testenv.MariaDB(t).DSN("mysql"), "SELECT VERSION()"),
		"rabbitmq-server": rabbitMQVersion(t, testenv.RabbitMQ(t, "")),
		"redis-server":    redisVersion(t, testenv.Redis(t), "redis_version"),
		"valkey-server":   redisVersion(t, testenv.Valkey(t), "valkey_version"),
	} {
		if got := name + "=" + version; !slices.Contains(want, got) {
			t.Errorf("the tests start %s, want one of %q from scripts/with-current-stores", got, want)
		}
	}
}

func sqlVersion(t *testing.T, driver, source, query string) (version string) {
	t.Helper()
	db, err := sql.Open(driver, source)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.QueryRowContext(t.Context(), query).Scan(&version); err != nil {
		t.Fatal(err)
	}
	return version
}

func rabbitMQVersion(t *testing.T, server *testenv.RabbitMQServer) string {
	t.Helper()
	conn, err := amqp.Dial(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	return fmt.Sprint(conn.Properties["version"])
}

func redisVersion(t *testing.T, server *testenv.RedisServer, field string) string {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: server.Addr})
	defer client.Close()
	info := client.InfoMap(t.Context(), "server")
	if err := info.Err(); err != nil {
		t.Fatal(err)
	}
	return info.Item("Server", field)
}
