package admin_test

import (
	"encoding/csv"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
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
