package sqllog

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// bytesPerInsert limits the details in one INSERT. MySQL's max_allowed_packet may be as small as 1 MiB.
const bytesPerInsert = 256 << 10

// rowsPerInsert limits the rows of one INSERT. Without arrays, each row lengthens the statement.
func (d *dialect) rowsPerInsert() int {
	if d.arrays {
		return 512
	}
	return 64
}

// insert writes rows with one statement. into is the table with its column list.
func (s *Store) insert(ctx context.Context, into string, rows [][]any, onConflict string) error {
	source := valueList
	if s.dialect.arrays {
		source = unnested
	}
	text, args := source(rows)
	_, err := s.db.ExecContext(ctx, s.dialect.expand("INSERT INTO "+into+" "+text+" "+onConflict), args...)
	return err
}

// valueList returns a VALUES clause for rows, with a parameter for each value.
func valueList(rows [][]any) (text string, args []any) {
	oneRow := "(?" + strings.Repeat(", ?", len(rows[0])-1) + ")"
	return "VALUES " + oneRow + strings.Repeat(", "+oneRow, len(rows)-1), slices.Concat(rows...)
}

// unnested returns a PostgreSQL query for rows, with an array parameter for each column. Its text
// does not depend on the rows, so pgx can remember its types and send the arrays in binary.
func unnested(rows [][]any) (text string, args []any) {
	args = []any{pgx.QueryExecModeCacheDescribe}
	var parameters []string
	for column, first := range rows[0] {
		values := make([]any, len(rows))
		for i, row := range rows {
			values[i] = row[column]
		}
		args = append(args, values)
		parameters = append(parameters, "?::"+postgresType(first)+"[]")
	}
	return "SELECT * FROM unnest(" + strings.Join(parameters, ", ") + ")", args
}

func postgresType(value any) string {
	switch value.(type) {
	case []byte:
		return "bytea"
	case string:
		return "text"
	}
	return "int8"
}
