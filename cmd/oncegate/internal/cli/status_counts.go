package cli

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"oncegate/admin"
	"oncegate/admin/display"
)

func printDeliveryCounts(w io.Writer, s *admin.Stats) error {
	if !s.DeliveryLog {
		_, err := fmt.Fprintln(w, display.NoDeliveryLog(s.DeliveryLogError))
		return err
	}
	rows := [][]string{{"ROUTE", "PROVIDER", "DELIVERIES", "FIRST", "DUPLICATES", "LATE", "DUPLICATE RATIO"}}
	for _, r := range s.Routes {
		ratio := float64(r.Duplicates) / float64(max(1, r.Deliveries))
		rows = append(rows, []string{
			r.Route, orDash(r.Provider), strconv.Itoa(r.Deliveries), strconv.Itoa(r.First),
			strconv.Itoa(r.Duplicates), strconv.Itoa(r.Late), fmt.Sprintf("%.1f %%", 100*ratio),
		})
	}
	return writeTable(w, rows)
}

// printEventCounts prints a table of event counts, with a row for each scope and a column
// for each status. Less common statuses get a column only if some event has them.
func printEventCounts(w io.Writer, s *admin.Stats) error {
	statuses := []admin.EventStatus{admin.StatusDone, admin.StatusRunning, admin.StatusFailed, admin.StatusUnknown, admin.StatusHeld}
	for _, name := range admin.Statuses() {
		status := admin.EventStatus(name)
		for _, counts := range s.Events {
			if counts[status] > 0 && !slices.Contains(statuses, status) {
				statuses = append(statuses, status)
			}
		}
	}
	header := []string{"SCOPE"}
	for _, status := range statuses {
		header = append(header, strings.ToUpper(string(status)))
	}
	rows := [][]string{header}
	for _, scope := range slices.Sorted(maps.Keys(s.Events)) {
		row := []string{scope}
		for _, status := range statuses {
			row = append(row, strconv.Itoa(s.Events[scope][status]))
		}
		rows = append(rows, row)
	}
	return writeTable(w, rows)
}
