package mysqlstore

import (
	"errors"
	"testing"

	"github.com/go-sql-driver/mysql"
)

func TestOnlyDeadlocksAreRetriedWithoutLimit(t *testing.T) {
	for _, c := range []struct {
		name   string
		number uint16
		want   error
	}{
		{"deadlock", deadlock, nil},
		{"lock wait timeout", 1205, errContended},
	} {
		t.Run(c.name, func(t *testing.T) {
			const conflicts = 2 * maxRounds
			tries := 0
			err := retryConflicts(func() error {
				tries++
				if tries > conflicts {
					return nil
				}
				return &mysql.MySQLError{Number: c.number}
			})
			if !errors.Is(err, c.want) {
				t.Errorf("got error %v after %d tries, want %v", err, tries, c.want)
			}
		})
	}
}
