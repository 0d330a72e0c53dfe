package sqllog

import (
	"context"
	"fmt"
	"strings"
)

// A dialect is what the databases don't have in common.
type dialect struct {
	schema  string // quoted, with its dot; or empty
	tables  []string
	numbers bool // placeholders are $1, not ?
	// insert writes rows in one transaction, of about bytesAtOnce.
	insert        func(*Store, context.Context, []row) error
	bytesAtOnce   int
	purgePostings string
	byTime        string // follows the table's name where the index of times is to be used
}

// text puts the table of entries for @ and that of tags for #, and numbers placeholders.
func (d *dialect) text(s string) string {
	s = strings.NewReplacer("@", d.schema+"oncegate_evidence", "#", d.schema+"oncegate_evidence_tags").Replace(s)
	if !d.numbers {
		return s
	}
	var b strings.Builder
	for n, part := range strings.Split(s, "?") {
		if n > 0 {
			fmt.Fprintf(&b, "$%d", n)
		}
		b.WriteString(part)
	}
	return b.String()
}

const (
	keyIndex    = `CREATE INDEX IF NOT EXISTS oncegate_evidence_key ON @ (digest_prefix)`
	timeIndex   = `CREATE INDEX IF NOT EXISTS oncegate_evidence_time ON @ (namespace, last_at)`
	lookupIndex = `CREATE INDEX IF NOT EXISTS oncegate_evidence_lookup ON @ (namespace, lookup, last_at) WHERE lookup IS NOT NULL`

	// tagColumns follow the namespace's in the table of tags.
	tagColumns = `hour INTEGER NOT NULL, hash INTEGER NOT NULL, digest_prefix INTEGER NOT NULL, PRIMARY KEY (` + tagKey + `))`
	tagKey     = `namespace, hour, hash, digest_prefix`
	oldestTags = ` FROM # WHERE namespace = ? AND hour < ? ORDER BY namespace, hour LIMIT ?`
	purgeByKey = `DELETE FROM # WHERE (` + tagKey + `) IN (SELECT ` + tagKey + oldestTags + `)`
)

var (
	sqliteDialect = dialect{
		tables: []string{`CREATE TABLE IF NOT EXISTS @ (
			id BLOB PRIMARY KEY, namespace TEXT NOT NULL, scope TEXT NOT NULL, digest BLOB NOT NULL,
			first_at INTEGER NOT NULL, last_at INTEGER NOT NULL, number INTEGER NOT NULL, kind INTEGER NOT NULL,
			route TEXT NOT NULL, provider TEXT NOT NULL, result TEXT NOT NULL, status INTEGER NOT NULL,
			again INTEGER NOT NULL, late INTEGER NOT NULL, digest_prefix INTEGER NOT NULL, lookup INTEGER, facts BLOB NOT NULL)`,
			keyIndex, timeIndex, lookupIndex, `CREATE TABLE IF NOT EXISTS # (namespace TEXT NOT NULL, ` + tagColumns + ` WITHOUT ROWID`},
		purgePostings: purgeByKey,
		insert:        (*Store).insertSQLite, bytesAtOnce: 4 << 20,
	}
	postgresDialect = dialect{
		tables: []string{`CREATE TABLE IF NOT EXISTS @ (
			id bytea PRIMARY KEY, namespace text COLLATE "C" NOT NULL, scope text NOT NULL, digest bytea NOT NULL,
			first_at bigint NOT NULL, last_at bigint NOT NULL, number bigint NOT NULL, kind smallint NOT NULL,
			route text NOT NULL, provider text NOT NULL, result text NOT NULL, status integer NOT NULL,
			again smallint NOT NULL, late smallint NOT NULL, digest_prefix integer NOT NULL, lookup bigint, facts bytea NOT NULL)`,
			keyIndex, timeIndex, lookupIndex, `CREATE TABLE IF NOT EXISTS # (namespace text COLLATE "C" NOT NULL, ` + tagColumns},
		purgePostings: purgeByKey,
		numbers:       true, insert: (*Store).insertPostgres, bytesAtOnce: 512 << 10,
	}
	mysqlDialect = dialect{
		tables: []string{`CREATE TABLE IF NOT EXISTS @ (
			id BINARY(16) PRIMARY KEY, namespace VARBINARY(64) NOT NULL, scope VARBINARY(128) NOT NULL, digest BINARY(32) NOT NULL,
			first_at BIGINT NOT NULL, last_at BIGINT NOT NULL, number BIGINT NOT NULL, kind TINYINT NOT NULL,
			route VARBINARY(64) NOT NULL, provider VARBINARY(64) NOT NULL, result VARBINARY(32) NOT NULL, status INT NOT NULL,
			again TINYINT NOT NULL, late TINYINT NOT NULL, digest_prefix INT NOT NULL, lookup BIGINT, facts MEDIUMBLOB NOT NULL,
			KEY evidence_key (digest_prefix), KEY evidence_time (namespace, last_at),
			KEY evidence_lookup (namespace, lookup, last_at)) ENGINE=InnoDB`,
			`CREATE TABLE IF NOT EXISTS # (namespace VARBINARY(64) NOT NULL, ` + tagColumns + ` ENGINE=InnoDB`},
		purgePostings: `DELETE` + oldestTags, byTime: " FORCE INDEX (evidence_time)",
		insert: (*Store).insertMySQL, bytesAtOnce: 256 << 10, // max_allowed_packet may be 1 MiB
	}
)
