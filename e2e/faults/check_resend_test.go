package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestCheckOfResends(t *testing.T) {
	var e string
	for n := 0; e == ""; n++ {
		if name := fmt.Sprint("evt_", n); resent(name) && BehaviorOf(testSeed, name, 1).Name == "500 before the effect" {
			e = name
		}
	}
	idle := func(attempt, from int) *Run {
		r := run(e, attempt, from)
		r.Effect = time.Time{}
		return r
	}
	retry := &Resend{Event: e, Sent: at(1000)}
	unsent := &Resend{Event: e, Sent: at(1000), Unsent: true}
	rerun := &Resend{Event: e, Sent: at(1000), Rerun: true}

	for name, c := range map[string]struct {
		runs    []*Run
		resends []*Resend
		want    []Invariant
	}{
		"a retry runs a held event":         {[]*Run{idle(1, 100), run(e, 2, 2000)}, []*Resend{retry}, nil},
		"a held event runs before a retry":  {[]*Run{idle(1, 100), run(e, 2, 500)}, []*Resend{retry}, []Invariant{Attended}},
		"an unsent retry drops the hold":    {[]*Run{idle(1, 100), run(e, 2, 2000)}, []*Resend{unsent}, []Invariant{Attended}},
		"a refused retry drops the hold":    {[]*Run{idle(1, 100), idle(2, 2000), run(e, 3, 3000)}, []*Resend{retry}, []Invariant{Attended}},
		"an operator wants a second effect": {[]*Run{run(e, 1, 100), run(e, 2, 2000)}, []*Resend{rerun}, nil},
		"a retry misses the first effect":   {[]*Run{run(e, 1, 100), run(e, 2, 2000)}, []*Resend{retry}, []Invariant{OneEffect}},
		"one rerun has two effects":         {[]*Run{run(e, 1, 100), run(e, 2, 2000), run(e, 3, 3000)}, []*Resend{rerun}, []Invariant{OneEffect, Attended}},
	} {
		t.Run(name, func(t *testing.T) {
			record := &Record{
				Policy: Hold, Seed: testSeed, Events: []string{e}, Runs: c.runs, OperatorResends: true, Resends: c.resends,
				Deliveries: []*Delivery{okDelivery(c.runs[len(c.runs)-1], "replay", 9000)},
				Log:        []LogLine{announced(e, "operator")},
			}
			var got []Invariant
			for _, v := range Check(record) {
				got = append(got, v.Invariant)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}
