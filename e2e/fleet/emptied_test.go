//go:build integration

package fleet

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
)

// A store is a server that belongs to one test.
type store struct {
	url   string
	empty func() error
}

// onEachStore runs test on each kind of shared store in turn.
func onEachStore(t *testing.T, test func(*testing.T, store)) {
	t.Parallel()
	truncate := func(t *testing.T, driver, dsn string) error {
		_, err := connect(t, driver, dsn).ExecContext(t.Context(), "TRUNCATE oncegate_claims")
		return err
	}
	t.Run("PostgreSQL", func(t *testing.T) {
		url := testenv.Postgres(t).URL("postgres")
		test(t, store{url, func() error { return truncate(t, "pgx", url) }})
	})
	t.Run("MariaDB", func(t *testing.T) {
		server := testenv.MariaDB(t)
		name := server.Database(t)
		test(t, store{server.URL(name), func() error { return truncate(t, "mysql", server.DSN(name)) }})
	})
	t.Run("Redis", func(t *testing.T) {
		server := testenv.Redis(t)
		client := redis.NewClient(&redis.Options{Addr: server.Addr})
		defer client.Close()
		test(t, store{server.URL, func() error { return client.FlushAll(t.Context()).Err() }})
	})
}

// emptiedSite returns three idle replicas whose store was emptied while events waited in the inbox.
func emptiedSite(t *testing.T, db store) *site {
	s := newSite(t, 3, "store: "+db.url)
	s.run("inbox", "pause", "inbox", "--reason=test")
	s.send(3)
	time.Sleep(3 * time.Second) // lets the replicas finish updating the checkpoint
	s.wantNoLoss()
	if err := db.empty(); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *site) awaitLoss() {
	s.t.Helper()
	testenv.Eventually(s.t, "status warns of a loss", func() bool {
		time.Sleep(time.Second) // each check starts a process
		return s.loss() != ""
	})
}

func (s *site) wantLoss() {
	s.t.Helper()
	if s.loss() == "" {
		s.t.Error("status does not warn of a loss")
	}
}

func TestEmptiedStoreIsReportedAfterARedelivery(t *testing.T) {
	onEachStore(t, func(t *testing.T, db store) {
		s := emptiedSite(t, db)
		s.deliver("/direct", s.events["/direct"])
		s.awaitLoss()
	})
}

func TestEmptiedStoreIsReportedWhileNoEventArrives(t *testing.T) {
	onEachStore(t, func(t *testing.T, db store) {
		s := emptiedSite(t, db)
		s.awaitLoss()
		s.rollOut(1)
		s.wantLoss()
	})
}

func TestEmptiedStoreIsReportedDespiteAnImmediateRestart(t *testing.T) {
	onEachStore(t, func(t *testing.T, db store) {
		s := emptiedSite(t, db)
		s.rollOut(1)
		s.wantLoss()
	})
}

// The replica keeps its state folder, which has the checkpoints of its earlier store and namespace.
func TestCopiedStoreAndNewNamespaceAreNotReported(t *testing.T) {
	onEachStore(t, func(t *testing.T, db store) {
		s := newSite(t, 1, "store: sqlite")
		replica := s.replicas[0]
		use := func() {
			s.send(3)
			s.sender.Close()
			replica.Stop(t)
			s.wantNoLoss()
		}
		use()

		replaceInFile(t, replica.File, "store: sqlite", "store: "+db.url)
		s.run("store", "copy")
		replica.Start(t)
		use()

		replaceInFile(t, replica.File, "namespace: shop", "namespace: outlet")
		replica.Start(t)
		use()
	})
}

func replaceInFile(t *testing.T, path, from, to string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, after, found := strings.Cut(string(text), from)
	if !found {
		t.Fatalf("%s does not contain %q", path, from)
	}
	if err := os.WriteFile(path, []byte(before+to+after), 0o600); err != nil {
		t.Fatal(err)
	}
}
