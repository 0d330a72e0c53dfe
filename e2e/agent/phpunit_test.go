package agent

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"oncegate/internal/testenv"
)

// TestPHPUnit runs the tests in php/tests on each database.
func TestPHPUnit(t *testing.T) {
	t.Parallel()
	// Load the system's PHPUnit from /usr/share/php, even if the test uses another installation of
	// PHP and Laravel.
	bootstrap := filepath.Join(t.TempDir(), "phpunit.php")
	writeFile(t, bootstrap, `<?php
		set_include_path(get_include_path() . ':/usr/share/php');
		error_reporting(E_ALL & ~E_DEPRECATED);
		require '/usr/bin/phpunit';`)
	for _, db := range databases {
		t.Run(string(db), func(t *testing.T) {
			t.Parallel()
			var url, otherGroups string
			switch db {
			case postgres:
				url, otherGroups = servers.Postgres(t).URL(servers.Postgres(t).Database(t)), "mysql,sqlite"
			case mariaDB:
				url, otherGroups = servers.MariaDB(t).URL(servers.MariaDB(t).Database(t)), "pgsql,sqlite"
				if os.Getenv("TESTENV_MYSQLD") != "" {
					otherGroups += ",returning" // MySQL has no RETURNING clause
				}
			case sqlite:
				otherGroups = "mysql,pgsql,transaction"
			}
			cmd := exec.CommandContext(t.Context(), "php", bootstrap, "--exclude-group", otherGroups)
			cmd.Dir = "../../php"
			cmd.Env = append(os.Environ(), "TEST_DATABASE_URL="+url, "TMPDIR="+testenv.DataDir(t))
			if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("\nOK (")) {
				t.Errorf("phpunit: %v\n%s", err, out)
			}
		})
	}
}
