package pgstore

import (
	"os"
	"testing"

	"oncegate/internal/testenv"
)

// Servers contains the database servers that this package's tests share.
var Servers testenv.Set

func TestMain(m *testing.M) { os.Exit(Servers.Run(m)) }

const PlanLifetime = planLifetime

// Pooled reports whether an error has made s stop preparing statements.
func (s *Store) Pooled() bool { return s.pooled.Load() }
