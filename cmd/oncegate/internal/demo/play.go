package demo

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"time"

	"golang.org/x/sync/errgroup"

	"oncegate/cmd/oncegate/internal/demo/demoshop"
	"oncegate/cmd/oncegate/internal/sender"
)

// A play is the deliveries that both shops get, in the order in which they are
// sent.
type play struct {
	events []*sender.Sampler
	order  []eventCopy
}

// An eventCopy is the n-th delivery of an event.
type eventCopy struct{ event, n int }

// newPlay makes the events. The first two deliveries of each are sent side by
// side, as by a provider that is impatient; the others come at any time later.
func newPlay(s *stage) (*play, error) {
	p := &play{}
	route := s.route
	for i := range demoEvents {
		event, err := sender.NewSampler(route, route.Preset.Sample, s.front, fmt.Sprintf("evt_demo%03d", i+1))
		if err != nil {
			return nil, err
		}
		p.events = append(p.events, event)
	}
	for _, event := range rand.Perm(demoEvents) {
		p.order = append(p.order, eventCopy{event, 0}, eventCopy{event, 1})
	}
	late := len(p.order)
	for n := 2; n < demoCopies; n++ {
		for event := range demoEvents {
			p.order = append(p.order, eventCopy{event, n})
		}
	}
	rest := p.order[late:]
	rand.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return p, nil
}

// A demoResult is what came of sending all deliveries to one shop.
type demoResult struct {
	answers [][]sender.Response // by event
	effects []demoshop.Effect
}

// send sends all deliveries. What goes wrong with one is in its answer.
func (p *play) send(ctx context.Context, target *url.URL) *demoResult {
	s := &demoResult{answers: make([][]sender.Response, len(p.events))}
	for i := range s.answers {
		s.answers[i] = make([]sender.Response, demoCopies)
	}
	client := sender.NewClient(30 * time.Second)
	var group errgroup.Group
	group.SetLimit(demoParallel)
	for _, c := range p.order {
		group.Go(func() error {
			d, err := p.events[c.event].Signed(c.n, time.Now())
			if err != nil {
				s.answers[c.event][c.n] = sender.Response{Result: "not signed"}
				return err
			}
			s.answers[c.event][c.n] = sender.Deliver(ctx, client, target, d)
			return nil
		})
	}
	// A delivery that could not be signed has no good answer, which is found.
	_ = group.Wait()
	return s
}

// figures are the rows of the demo's table.
type figures struct {
	sent, good, charges, enrolments, twice int
	fresh, duplicates                      int
}

func (s *demoResult) figures() (f figures) {
	for _, event := range s.answers {
		for _, a := range event {
			f.sent++
			if a.Good() {
				f.good++
			}
			switch a.Result {
			case "fresh":
				f.fresh++
			case "replay", "waited":
				f.duplicates++
			}
		}
	}
	for _, e := range s.effects {
		f.charges += e.Charges
		f.enrolments += e.Enrolments
		if e.Charges > 1 {
			f.twice++
		}
	}
	return f
}

// wrong says what differs from each event having taken effect that many times.
func (s *demoResult) wrong(times int) error {
	if f := s.figures(); f.good != f.sent {
		return fmt.Errorf("%d of %d deliveries not answered 2xx", f.sent-f.good, f.sent)
	}
	if len(s.effects) != demoEvents {
		return fmt.Errorf("the shop saw %d events, not %d", len(s.effects), demoEvents)
	}
	for _, e := range s.effects {
		if e.Runs != times || e.Charges != times || e.Enrolments != times {
			return fmt.Errorf("event %s ran %d times, not %d", e.Event, e.Runs, times)
		}
	}
	return nil
}

// wrongAnswers says what is wrong with the answers that oncegate gave: each
// event's first delivery got the shop's answer, and every other the same bytes.
func (s *demoResult) wrongAnswers() error {
	if f := s.figures(); f.fresh != demoEvents || f.duplicates != demoEvents*(demoCopies-1) {
		return fmt.Errorf("%d deliveries were answered by the shop and %d from the store", f.fresh, f.duplicates)
	}
	for i, event := range s.answers {
		for _, a := range event {
			if a.Body != event[0].Body || a.Status != event[0].Status {
				return errors.New("the deliveries of one event got different answers: " + fmt.Sprint(i))
			}
		}
	}
	return nil
}
