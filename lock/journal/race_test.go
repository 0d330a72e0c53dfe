package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// When processes start concurrently, one may remove an old journal file that another has
// just opened. No process may end up using an unlinked file.
func TestConcurrentOpenNeverUsesUnlinkedFile(t *testing.T) {
	dir := t.TempDir()
	named := func(j *Journal) bool {
		mine, err := j.file.Stat()
		if err != nil {
			t.Error(err)
			return false
		}
		there, err := os.Stat(j.path)
		return err == nil && os.SameFile(mine, there)
	}
	for round := range 100 {
		for i := range 4 { // files left by four exited processes
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("settles-%d.journal", i)), []byte(magic), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var wg sync.WaitGroup
		journals := make([]*Journal, 6)
		for i := range journals {
			wg.Go(func() {
				var err error
				if journals[i], err = Open(dir, 0); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		for _, j := range journals {
			if j == nil {
				continue
			}
			if !named(j) {
				t.Fatalf("round %d: %s is not the file that is locked", round, j.path)
			}
			if err := j.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}
