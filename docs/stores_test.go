package docs_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"oncegate/config"
)

// TestStoreRisksAreListed compares the table in stores.md with the names that
// store.accept_risks allows for each kind of store.
func TestStoreRisksAreListed(t *testing.T) {
	row := regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\| ([A-Za-z, ]+) \\|")
	rows := row.FindAllStringSubmatch(readProse(t, "guides/stores.md"), -1)
	for _, driver := range config.StoreDrivers {
		var listed []string
		for _, cells := range rows {
			if cells[2] == "any" || strings.Contains(cells[2], driver.Title) {
				listed = append(listed, cells[1])
			}
		}
		slices.Sort(listed)
		if want := driver.Risks(); !slices.Equal(listed, want) {
			t.Errorf("stores.md lists %v for %s, want %v", listed, driver.Title, want)
		}
	}
}
