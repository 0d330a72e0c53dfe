//go:build integration

package stores

import (
	"fmt"
	"log/slog"
	"testing"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/internal/testenv"
	"oncegate/lock/store/storecheck"
	"oncegate/lock/store/storetest"
)

func TestStoreConnectsWithTheAppsURL(t *testing.T) {
	postgres, mariaDB := testenv.Postgres(t), testenv.MariaDB(t)
	onPostgres := fmt.Sprintf("%s:%s@127.0.0.1:%d/postgres", postgres.User, postgres.Password, postgres.Port)
	database := mariaDB.Database(t)
	for name, url := range map[string]string{
		"PostgreSQL socket":  fmt.Sprintf("postgres:///postgres?host=%s&port=%d&user=%s&password=%s", postgres.Dir, postgres.Port, postgres.User, postgres.Password),
		"PostgreSQL Laravel": "pgsql://" + onPostgres + "?charset=utf8&prefix=shop_&schema=public&sslmode=prefer",
		"PostgreSQL Symfony": "postgresql://" + onPostgres + "?serverVersion=16&charset=utf8",
		"PostgreSQL Prisma":  "postgres://" + onPostgres + "?pgbouncer=true&connection_limit=1",
		"MySQL socket":       "mysql://root@/" + database + "?unix_socket=" + mariaDB.Socket,
		"MySQL manual":       mariaDB.URL(database) + "?charset=UTF-8",
		"MySQL Laravel":      mariaDB.URL(database) + "?charset=utf8&collation=utf8_unicode_ci&strict=true&engine=InnoDB&timezone=%2B00:00",
		"MySQL hosted":       mariaDB.URL(database) + "?reconnect=true&ssl-mode=PREFERRED&serverVersion=8.0",
	} {
		t.Run(name, func(t *testing.T) {
			c, err := configfile.Load(configfile.Options{Env: []string{"ONCEGATE_STORE=" + url, "ONCEGATE_STATE_DIR=/srv"}}, configfile.SectionState, configfile.SectionStore)
			if err != nil {
				t.Fatal(err)
			}
			store, err := New(c.Store, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			if err := store.Migrate(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestRefusedEncryptedStoreFollowsItsAddress(t *testing.T) {
	address := storetest.NewProxy(t, testenv.Redis(t, "replicaof 127.0.0.1 1").Addr)
	backend, err := Open(&config.Config{
		Store:          config.Store{Kind: "redis", URL: "redis://" + address.Addr},
		EncryptionKeys: []config.EncryptionKey{{ID: "k1"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	store, err := storecheck.Open(t.Context(), backend, storecheck.Options{KeepTrying: true, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if store.Usable() {
		t.Fatal("a replica passed the check")
	}
	address.PointAt(testenv.Redis(t).Addr)
	testenv.Eventually(t, "the store is usable", store.Usable)
	storetest.MustApply(t, store, storetest.Begin("e"))
}
