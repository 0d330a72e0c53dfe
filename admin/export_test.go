package admin_test

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

// In many countries, spreadsheets split a CSV file at semicolons, and then ignore its quotes.
func TestExportContainsNoFormula(t *testing.T) {
	for tag, want := range map[string]string{
		"=1+1":       "'=1+1",
		" @SUM(A1)":  "' @SUM(A1)",
		"x;=1+1":     "x;'=1+1",
		`x;"=1+1"`:   `x;'"=1+1"`,
		"x\t+A1;-A2": "x\t'+A1;'-A2",
		"x\n=1+1":    "x\n'=1+1",
		"-12.50":     "-12.50",
		"a;b=c":      "a;b=c",
	} {
		var file strings.Builder
		err := admin.Export(&file, admin.Query{}, func(admin.Query) (admin.Page, error) {
			return admin.Page{Events: []admin.Event{{Scope: "stripe", Key: "evt_1", Tags: []string{"order=" + tag}}}}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		rows, err := csv.NewReader(strings.NewReader(file.String())).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		if got := rows[1][2]; got != want {
			t.Errorf("%q was exported as %q, want %q", tag, got, want)
		}
	}
}

func TestEveryPageOfAnExportCoversTheSamePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		err := admin.Export(io.Discard, admin.Query{SeenWithin: time.Hour, NotSeenFor: time.Minute}, func(q admin.Query) (admin.Page, error) {
			if passed := time.Since(began); q.SeenWithin != time.Hour+passed || q.NotSeenFor != time.Minute+passed {
				t.Errorf("after %s, got the ages %s and %s", passed, q.SeenWithin, q.NotSeenFor)
			}
			time.Sleep(time.Second)
			return admin.Page{More: q.After == "", Next: "second"}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}

func TestExportWritesNothingIfALaterPageFails(t *testing.T) {
	var file strings.Builder
	err := admin.Export(&file, admin.Query{}, func(q admin.Query) (admin.Page, error) {
		if q.After != "" {
			return admin.Page{}, lock.ErrUnavailable
		}
		return admin.Page{Events: payments(0, 1000), More: true, Next: "second"}, nil
	})
	if !errors.Is(err, lock.ErrUnavailable) || file.Len() > 0 {
		t.Errorf("got %d bytes and the error %v, want only %v", file.Len(), err, lock.ErrUnavailable)
	}
}

func TestExportNeedsLessMemoryThanItsFile(t *testing.T) {
	const pages, perPage = 20, 1000
	var file strings.Builder
	var used int64
	page := 0
	before := liveHeap()
	err := admin.Export(&file, admin.Query{}, func(admin.Query) (admin.Page, error) {
		page++
		if page > pages {
			used = liveHeap() - before
			return admin.Page{}, nil
		}
		return admin.Page{Events: payments(page*perPage, perPage), More: true}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(file.String(), "\n"); lines != 1+pages*perPage {
		t.Errorf("got %d lines, want a header and %d rows", lines, pages*perPage)
	}
	if used > int64(file.Len()) {
		t.Errorf("the export kept %d bytes for a file of %d", used, file.Len())
	}
}

// payments returns n events with the tags of Stripe's payments, whose numbers begin at first.
func payments(first, n int) (events []admin.Event) {
	for i := first; i < first+n; i++ {
		key := fmt.Sprintf("evt_%024d", i)
		events = append(events, admin.Event{
			Scope: "stripe", Key: key, Digest: lock.KeyOf("", "", key).Digest, Status: admin.StatusDone,
			Tags: []string{
				"type=checkout.session.completed", fmt.Sprintf("object=cs_live_%058d", i), fmt.Sprintf("payment=pi_%024d", i),
				fmt.Sprintf("customer=cus_%014d", i), "amount_minor=" + strconv.Itoa(i), "currency=eur",
			},
		})
	}
	return events
}

// liveHeap returns the number of bytes that are in use.
func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
