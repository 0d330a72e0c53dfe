package engine_test

import (
	"testing"

	"oncegate/internal/testenv"
)

func TestFilesAreListed(t *testing.T) { testenv.ListedFiles(t) }
