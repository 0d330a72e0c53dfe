package cluster

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// A traffic is a set of flags for the load generator.
type traffic string

const (
	fullTraffic  traffic = ""
	withoutInbox traffic = "-inbox=false"
	pagesOnly    traffic = "-copies=0"
	// withoutDuplicates sends each event once and none to the inbox route. It is for
	// scenarios in which the sidecar is absent for part of the time.
	withoutDuplicates traffic = "-copies=1 -inbox=false"
)

// scenario calls do while the site receives traffic, and records the results.
func (s *site) scenario(name string, kind traffic, do func()) {
	s.t.Helper()
	began := time.Now()
	url := s.url()
	if s.wholeSite { // the generator's keep-alive connections must end at the sidecar
		url = "http://" + s.serviceAddress("shop")
	}
	load := s.command(fmt.Sprintf("kubectl exec -i tools -- load %s -secret=%s -prefix=evt_%s -url=%s", kind, s.secret, strings.ReplaceAll(name, " ", "_"), url))
	load.Stderr = os.Stderr
	var err error
	s.loadInput, err = load.StdinPipe()
	s.check(err)
	defer s.loadInput.Close()
	pipe, err := load.StdoutPipe()
	s.check(err)
	s.check(load.Start())
	output := bufio.NewReader(pipe)
	_, err = output.ReadString('\n')
	s.check(err)

	do()

	s.check(s.loadInput.Close())
	var report struct {
		Pages                               int
		Events, FailedPages, Unacknowledged []string
	}
	s.check(json.NewDecoder(output).Decode(&report))
	s.check(load.Wait())
	s.t.Logf("%s: %d events, %d of %d pages failed %q, %v", name, len(report.Events), len(report.FailedPages), report.Pages,
		report.FailedPages, time.Since(began).Round(time.Second))
	if len(report.Unacknowledged) > 0 {
		s.t.Errorf("%s: deliveries never succeeded: %q", name, report.Unacknowledged)
	}
	s.events = append(s.events, report.Events...)
	s.failedPages[name] = report.FailedPages
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("load generator: %v", err)
	}
}

// signWith changes the sender's secret during a scenario.
func (s *site) signWith(secret string) {
	s.t.Helper()
	s.secret = secret
	_, err := io.WriteString(s.loadInput, secret+"\n")
	s.check(err)
}

// wrongEffects returns the events that have no effect in the app's database, and those that
// have several.
func (s *site) wrongEffects() (lost, repeated []string) {
	s.t.Helper()
	effects := map[string]int{}
	for id := range strings.FieldsSeq(s.sql(appPort, "SELECT event FROM effects")) {
		effects[id]++
	}
	lost = slices.DeleteFunc(slices.Clone(s.events), func(id string) bool { return effects[id] > 0 })
	repeated = slices.DeleteFunc(slices.Clone(s.events), func(id string) bool { return effects[id] <= 1 })
	return lost, repeated
}

func (s *site) wantOneEffectEach() {
	s.t.Helper()
	lost, repeated := s.wrongEffects()
	if len(lost)+len(repeated) > 0 {
		s.t.Errorf("events without an effect: %s; with several: %s", lost, repeated)
	}
	s.t.Logf("%d of %d events took effect once", len(s.events)-len(lost)-len(repeated), len(s.events))
}

// wantRepeatsButNoLoss checks the events whose duplicates could reach the app, and forgets them.
func (s *site) wantRepeatsButNoLoss() {
	s.t.Helper()
	lost, repeated := s.wrongEffects()
	s.t.Logf("%d of %d events took effect more than once", len(repeated), len(s.events))
	if len(lost) > 0 || len(repeated) == 0 {
		s.t.Errorf("%d events were lost and %d repeated; the app alone should repeat some and lose none", len(lost), len(repeated))
	}
	s.events = nil
}

const inSidecar = "kubectl exec deployment/shop -c oncegate -- "

// drain waits until the inbox is empty, and checks that no event needs an operator.
func (s *site) drain() {
	s.t.Helper()
	s.await(inSidecar+"oncegate events list --status pending,running", "no events")
	if out := s.run(inSidecar + "oncegate events list --status unknown,held,dead,failed"); !strings.Contains(out, "no events") {
		s.t.Errorf("unfinished events:\n%s", out)
	}
}
