package pgstore

import (
	"context"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"oncegate/internal/testenv"
)

// Servers contains the database servers that this package's tests share.
var Servers testenv.Set

func TestMain(m *testing.M) { os.Exit(Servers.Run(m)) }

const PlanLifetime = planLifetime

// Pooled reports whether an error has made s stop preparing statements.
func (s *Store) Pooled() bool { return s.pooled.Load() }

// Write runs f as the store runs its own writes.
func (s *Store) Write(ctx context.Context, f func(*pgx.Conn) error) error {
	return s.write(ctx, "test", f)
}

// Send runs b as the store runs the statements of Apply.
func (s *Store) Send(ctx context.Context, c *pgx.Conn, b *pgx.Batch) error { return s.send(ctx, c, b) }
