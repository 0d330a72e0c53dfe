package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// C14: processes that start at once in a folder, where one of them takes over and
// removes what the last ones left, each end with a journal that has a name.
func TestJournalKeepsItsName(t *testing.T) {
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
		for i := range 4 { // what four processes have left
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
