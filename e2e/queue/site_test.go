package queue

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A laravelSite is the Laravel app behind nginx and PHP-FPM, with the agent installed. Several tests
// may share it.
type laravelSite struct {
	*laravelFixture
	fpm *testenv.Process
	url string
}

// newLaravelSite starts the app with the given PHP code as its routes.
func newLaravelSite(t *testing.T, routes string, children int, env ...string) *laravelSite {
	f := newLaravelFixture(t, "database")
	f.env = append(f.env, env...)
	f.write("routes/webhooks.php", prelude+routes)
	f.write("key", strings.Repeat("k", 32))
	check(t, os.CopyFS(f.dir+"/share", os.DirFS(phpFile(t, "")))) // where PHP's user can read it
	pool := f.pool()
	pool.Children = children
	pool.INI = []string{"auto_prepend_file=" + f.dir + "/share/agent.php", "oncegate.key_file=" + f.dir + "/key"}
	shop := harness.Shop{Root: f.dir, FPM: testenv.PHPFPM(t, pool)}
	nginx := testenv.Nginx(t, func(listen, _ string) string { return shop.Site(listen) })
	return &laravelSite{f, shop.FPM.Process, nginx.URL}
}

// The consumers that the tests compare. The first is the control.
const plain, defaults, withAgent = "plain consumer", "oncegate", "oncegate with `agent: track`"

var consumers = []string{plain, defaults, withAgent}

// startConsumer posts q's messages to /enrol, with the workers, tries and backoff of like. oncegate
// gets its own SQLite store. The Gate is nil for the plain consumer.
func (s *laravelSite) startConsumer(t *testing.T, consumer string, q queue, like plainConsumer) (*testenv.Process, *harness.Gate) {
	if consumer == plain {
		c := q.plainConsumer()
		c.URL, c.Workers, c.Tries, c.Backoff = s.url+"/enrol", like.Workers, like.Tries, like.Backoff
		return c.start(t), nil
	}
	top := "lease: 15s\nstore_timeout: 10s\napp_limit: 30s\n"
	settings := fmt.Sprintf("concurrency: %d, tries: %d, backoff: %v", like.Workers, like.Tries, like.Backoff)
	if consumer == withAgent {
		top += "agent_key_file: " + s.dir + "/key\n"
		settings += ", agent: track"
	}
	top += fmt.Sprintf("queues:\n  enrol: {path: /enrol, %s, %s, %s}", byID, q.source(), settings)
	g := binary.Serve(t, harness.Config{Command: "consume", Upstream: s.url, Top: top, Routes: " {}", Env: awsEnv})
	return g.Process, g
}

// lines returns the ledger's lines that match an SQL pattern.
func (s *laravelSite) lines(t *testing.T, pattern string) (lines string) {
	check(t, s.db.QueryRow(`SELECT coalesce(string_agg(line, E'\n'), '') FROM ledger WHERE line LIKE $1`, pattern).Scan(&lines))
	return lines
}

func (s *laravelSite) count(t *testing.T, pattern string) (n int) {
	check(t, s.db.QueryRow("SELECT count(*) FROM ledger WHERE line LIKE $1", pattern).Scan(&n))
	return n
}
