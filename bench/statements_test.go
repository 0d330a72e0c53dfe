//go:build integration

package bench

import (
	"crypto/sha256"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// This file measures the databases without oncegate. Each event is two prepared statements
// on oncegate's table: one to begin the claim and one to settle it.

const pgStatements = `\set id random(1, 1000000000000000)
INSERT INTO oncegate_claims (namespace, scope, digest, key_text, role, state, mark, waiting, reason, version, record,
	lease_until, runs_until, first_seen, last_seen, written_at, opened_at)
VALUES ('plain', 'stripe', sha256(:id::text::bytea), 'evt_123456', 0, 1, 0, false, '', 'version number 1', repeat('r', 64)::bytea,
	now() + interval '30 s', now() + interval '150 s', now(), now(), now(), now())
ON CONFLICT (namespace, scope, digest) DO NOTHING;
UPDATE oncegate_claims SET state = 2, reason = 'responded', version = 'version number 2', record = repeat('r', 104)::bytea,
	response_body = repeat('b', 19)::bytea, lease_until = now(), runs_until = now(), expires_at = now() + interval '35 d', written_at = now()
WHERE namespace = 'plain' AND scope = 'stripe' AND digest = sha256(:id::text::bytea) AND version = 'version number 1';
`

// pgbench returns a workload that runs pgStatements. If rate is nil, it runs as fast as
// possible.
func pgbench(url string, clients int, rate func() float64) workload {
	return func(t *testing.T, d time.Duration) (s sample) {
		dir := t.TempDir()
		args := []string{"-n", "-M", "prepared", "-c", strconv.Itoa(clients), "-j", "2", "-f", "-", "-l", "--log-prefix", dir + "/log"}
		if d < time.Second {
			args = append(args, "-t", "1")
		} else {
			args = append(args, "-T", strconv.Itoa(int(d.Seconds())))
		}
		if rate != nil && d >= time.Second {
			args = append(args, "-R", fmt.Sprint(rate()))
		}
		cmd := exec.Command("pgbench", append(args, url)...)
		cmd.Stdin = strings.NewReader(pgStatements)
		out, err := cmd.CombinedOutput()
		found := regexp.MustCompile(`tps = ([0-9.]+) `).FindSubmatch(out)
		if err != nil || found == nil {
			t.Fatalf("pgbench (from Debian's postgresql package): %v\n%s", err, out)
		}
		logs, _ := filepath.Glob(dir + "/log*")
		for _, log := range logs {
			text, err := os.ReadFile(log)
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(text)) {
				delay, _ := time.ParseDuration(strings.Fields(line)[2] + "us")
				s.delays = append(s.delays, delay)
			}
		}
		tps, _ := strconv.ParseFloat(string(found[1]), 64)
		s.took = time.Duration(float64(len(s.delays)) / tps * float64(time.Second))
		return s
	}
}

const (
	mariaBegin = `INSERT INTO oncegate_claims (first_seen, digest, namespace, scope, key_text, role, state, mark, reason, version, record,
	last_seen, written_at, lease_until, runs_until)
VALUES (?, ?, 'plain', 'stripe', 'evt_123456', 0, 1, 0, '', 'version number 1', repeat('r', 64),
	first_seen, first_seen, first_seen + 30000000, first_seen + 150000000)`
	mariaSettle = `UPDATE oncegate_claims SET written_at = ?, state = 2, reason = 'responded', version = 'version number 2', record = repeat('r', 104),
	response_body = repeat('b', 19), lease_until = written_at, runs_until = written_at, expires_at = written_at + 3024000000000
WHERE namespace = 'plain' AND scope = 'stripe' AND digest = ? AND version = 'version number 1'`
)

// A mariaClient is one connection to MariaDB.
type mariaClient struct {
	*sql.DB
	statements [2]*sql.Stmt
}

func mariaStatements(dsn string, clients int) workload {
	return closedLoop(clients, func() (worker, error) {
		db, err := sql.Open("mysql", dsn)
		c := &mariaClient{DB: db}
		for i, text := range []string{mariaBegin, mariaSettle} {
			if err == nil {
				c.statements[i], err = db.Prepare(text) //nolint:sqlclosecheck // closed with the connection
			}
		}
		return c, err
	})
}

func (c *mariaClient) do() error {
	digest := sha256.Sum256(strconv.AppendInt(nil, requests.Add(1), 10))
	for _, s := range c.statements {
		if _, err := s.Exec(time.Now().UnixMicro(), digest[:]); err != nil {
			return err
		}
	}
	return nil
}
