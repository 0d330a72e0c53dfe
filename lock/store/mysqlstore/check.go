package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/internal/sqlstore"
)

// requiredSettings lists the server settings that the store depends on, with their safe
// values on MariaDB and MySQL.
var requiredSettings = []struct {
	setting, weakness, safe, advice string
}{
	{"innodb_flush_log_at_trx_commit", "flush", "1 3", "a crash or power failure can lose commits; set it to 1"},
	{"read_only", "read_only", "OFF 0", "the server is a replica or is read-only; connect to the primary"},
	{"sync_binlog", "binlog", "1", "a failover can lose recent commits; set it to 1"},
}

const (
	// minPacket is the smallest max_allowed_packet, in bytes, that Check accepts. It fits a
	// record of defaultRecordSize, and is MariaDB's default.
	minPacket = 16 << 20
	// defaultRecordSize is the sum of the default size limits for a stored request and
	// response.
	defaultRecordSize = 6 << 20
)

// PacketFor returns the max_allowed_packet needed to store a request and response that total
// largest bytes. Escaping can double the size of a value.
func PacketFor(largest int64) int64 {
	if largest <= defaultRecordSize {
		return minPacket
	}
	return min(2*largest+4<<20, maxPacket)
}

// Check implements lock.Checker. It looks for unsafe server and table settings, and reports
// them under the names flush, read_only, binlog, packet and engine.
func (s *Store) Check(ctx context.Context) ([]lock.Weakness, error) {
	settings := map[string]string{}
	var engine string
	err := s.read(ctx, "check", func() error {
		q := &sqlstore.Query{}
		q.Add(`SHOW GLOBAL VARIABLES WHERE variable_name IN
			('innodb_flush_log_at_trx_commit', 'read_only', 'log_bin', 'sync_binlog', 'max_allowed_packet')`)
		if err := q.EachRow(ctx, s.db, func(rows *sql.Rows) error {
			var name, value string
			err := rows.Scan(&name, &value)
			settings[name] = value
			return err
		}); err != nil {
			return err
		}
		return s.db.QueryRowContext(ctx, `SELECT engine FROM information_schema.tables
			WHERE table_schema = database() AND table_name = 'oncegate_claims'`).Scan(&engine)
	})
	if errors.Is(err, sql.ErrNoRows) {
		s.calls.Forget()
		return nil, fmt.Errorf("mysql: check: table oncegate_claims does not exist: %w", lock.ErrUnusable)
	}
	if err != nil {
		return nil, err
	}
	if !strings.EqualFold(settings["log_bin"], "ON") {
		settings["sync_binlog"] = "1" // irrelevant without a binary log
	}
	var found []lock.Weakness
	for _, n := range requiredSettings {
		value, known := settings[n.setting]
		switch {
		case !known:
			found = append(found, lock.Weakness{Name: n.weakness, Unknown: true, Detail: "the server does not report " + n.setting})
		case !strings.Contains(" "+n.safe+" ", " "+value+" "):
			found = append(found, lock.Weakness{Name: n.weakness, Detail: fmt.Sprintf("%s is %s: %s", n.setting, value, n.advice)})
		}
	}
	if n, err := strconv.Atoi(settings["max_allowed_packet"]); err != nil {
		found = append(found, lock.Weakness{Name: "packet", Unknown: true, Detail: "the server does not report max_allowed_packet"})
	} else if need := PacketFor(s.options.MaxRecordSize); int64(n) < need {
		found = append(found, lock.Weakness{Name: "packet", Detail: fmt.Sprintf(
			"max_allowed_packet is %d bytes, which is too small for the largest allowed request and "+
				"response; set it to %d or more, or lower max_body and max_stored_response", n, need)})
	}
	if !strings.EqualFold(engine, "InnoDB") {
		found = append(found, lock.Weakness{Name: "engine", Detail: "the table's engine is " + engine +
			", which does not support transactions; run ALTER TABLE oncegate_claims ENGINE=InnoDB"})
	}
	return found, nil
}

// Now returns the server's time, for diagnosing clock skew. The claim protocol does not use
// it.
func (s *Store) Now(ctx context.Context) (time.Time, error) {
	var micros int64
	err := s.read(ctx, "get server time", func() error {
		return s.db.QueryRowContext(ctx, "SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS SIGNED)").Scan(&micros)
	})
	return time.UnixMicro(micros), err
}
