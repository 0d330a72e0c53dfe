package lock_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/locktest"
)

// pageAfter wants a page about object 7 to go on after a time, give or take a few polls.
func (r *rig) pageAfter(want time.Duration, g *lock.Gate) (end func()) {
	r.t.Helper()
	began := time.Now()
	end = g.AwaitPage(r.t.Context(), "shop", "thanks", turnsOn("7"))
	if took := time.Since(began); (took - want).Abs() > 100*time.Millisecond {
		r.t.Errorf("the page went on after %v, want %v", took, want)
	}
	return end
}

func TestPageTurn(t *testing.T) {
	bubble(t, "page and delivery wait for each other, and nothing is left", func(_ *testing.T, r *rig) {
		one, other := r.gate(), r.gate()
		time.AfterFunc(time.Second, r.pageAfter(0, one))
		a := r.startsAfter(time.Second, other, about("a", "7"))
		r.pageAfter(turnWait, one)()
		time.AfterFunc(time.Second, func() { a.Settle(done("ok")) })
		r.pageAfter(time.Second, one)()
		r.noTurnsLeft(one, other)
	})
	bubble(t, "a page that never ends has its turn for 15 s", func(_ *testing.T, r *rig) {
		r.pageAfter(0, r.gate())
		time.Sleep(lock.MaxPageTurn - time.Second)
		r.startsAfter(time.Second, r.gate(), about("a", "7"))
	})
	bubble(t, "behind a page no delivery fails, and no two run at once", func(t *testing.T, r *rig) {
		gates := []*lock.Gate{r.gate(), r.gate()}
		time.AfterFunc(turnWait+10*time.Millisecond, r.pageAfter(0, gates[0]))
		var wg sync.WaitGroup
		var running sync.Map
		var ran atomic.Int32
		for i := range 10 {
			wg.Go(func() { ran.Add(r.workAlone(gates[i%2], about(fmt.Sprint(i), "7"), &running)) })
		}
		wg.Wait()
		if ran.Load() != 10 {
			t.Errorf("%d of 10 ran", ran.Load())
		}
	})
	bubble(t, "pages ask nothing of a store that is slow", func(t *testing.T, r *rig) {
		g, fail := r.gateWithFault()
		fail(locktest.Before)
		r.pageAfter(2*time.Second, g)()
		fail(locktest.NoFault)
		time.Sleep(time.Second)
		before := r.roundTrips()
		r.pageAfter(0, g)()
		if r.roundTrips() != before {
			t.Error("the next page asked")
		}
		time.Sleep(5 * time.Second)
		r.pageAfter(0, g)
		r.startsAfter(turnWait, g, about("a", "7"))
	})
}

// aboutOrderAnd is about object 7, and about a second one of a kind that is asked for before or
// after "order".
func aboutOrderAnd(id, kind string) *lock.Request {
	req := about(id, "7", "8")
	req.Turns[1].Kind = kind
	return req
}

func aboutOnly(id, kind string) *lock.Request {
	req := aboutOrderAnd(id, kind)
	req.Turns = req.Turns[1:]
	return req
}

func TestPageBeforeSeveralTurns(t *testing.T) {
	bubble(t, "it takes nothing from the wait for the next", func(_ *testing.T, r *rig) {
		g := r.gate()
		r.pageAfter(0, g)
		other := r.startsAfter(0, r.gate(), aboutOnly("other", "user"))
		time.AfterFunc(turnWait+time.Second, func() { other.Settle(done("ok")) })
		r.startsAfter(turnWait+time.Second, g, aboutOrderAnd("a", "user"))
	})
	bubble(t, "pages before all of them are waited for once", func(t *testing.T, r *rig) {
		g, objects := r.gate(), []string{"1", "2", "3", "4"}
		g.AwaitPage(t.Context(), "shop", "thanks", turnsOn(objects...))
		r.startsAfter(turnWait, g, about("a", objects...))
	})
	for name, queued := range map[string]bool{"": false, ", also in a queue": true} {
		bubble(t, "who waits for one that is held meanwhile is behind the page"+name, func(t *testing.T, r *rig) {
			g, requests := r.gate(), []*lock.Request{aboutOrderAnd("a", "customer"), aboutOnly("b", "customer")}
			r.pageAfter(0, g)
			if queued {
				requests = append([]*lock.Request{about("head", "7")}, requests...)
			}
			var wg sync.WaitGroup
			var running sync.Map
			for _, req := range requests {
				wg.Go(func() {
					if r.workAlone(g, req, &running) == 0 {
						t.Errorf("%s was refused", req.Items[0].Text)
					}
				})
				time.Sleep(time.Millisecond)
			}
			wg.Wait()
		})
	}
}

func TestPageBeforeAShorterWait(t *testing.T) {
	bubble(t, "who waits for one that sleeps in the page's queue is not refused", func(t *testing.T, r *rig) {
		g, a, b := r.gate(), aboutOrderAnd("a", "customer"), aboutOnly("b", "customer")
		a.Turns[1].Wait, b.Turns[0].Wait = time.Second, time.Second
		r.pageAfter(0, g)
		var wg sync.WaitGroup
		for _, req := range []*lock.Request{about("head", "7"), a} {
			wg.Go(func() { r.workAlone(g, req, new(sync.Map)) })
			time.Sleep(250 * time.Millisecond)
		}
		defer wg.Wait()
		r.startsAfter(2*time.Second, g, b).Settle(done("ok"))
	})
	bubble(t, "the next turn has its own wait all the same", func(_ *testing.T, r *rig) {
		g, a := r.gate(), aboutOrderAnd("a", "user")
		a.Turns[1].Wait = time.Second
		r.pageAfter(0, g)
		other := r.startsAfter(0, r.gate(), aboutOnly("other", "user"))
		time.AfterFunc(turnWait+time.Second/2, func() { other.Settle(done("ok")) })
		r.startsAfter(turnWait+time.Second/2, g, a)
	})
}

func TestPagesCostOneWaitMore(t *testing.T) {
	for name, secondPage := range map[string]bool{"a page before the first turn": false, "and before the second": true} {
		bubble(t, name, func(t *testing.T, r *rig) {
			g, user := r.gate(), aboutOnly("user", "user")
			r.pageAfter(0, g)
			if secondPage {
				g.AwaitPage(t.Context(), "shop", "thanks", user.Turns)
			}
			for _, req := range []*lock.Request{about("order", "7"), user} { // which go on for long
				go func() {
					if a, err := r.inTurn(g, req); err == nil {
						time.Sleep(5 * turnWait)
						a.Settle(done("ok"))
					}
				}()
			}
			time.Sleep(time.Millisecond)
			defer time.Sleep(6 * turnWait)
			r.startsAfter(2*turnWait, g, aboutOrderAnd("a", "user")).Settle(done("ok"))
		})
	}
	bubble(t, "who had all of its wait for another delivery is refused", func(_ *testing.T, r *rig) {
		g := r.gate()
		r.pageAfter(0, g)
		r.startsAfter(0, r.gate(), aboutOnly("other", "user"))
		r.getsNoTurn(g, aboutOrderAnd("a", "user"))
	})
}

func TestPageAtAStop(t *testing.T) {
	bubble(t, "one that runs keeps its turn", func(t *testing.T, r *rig) {
		g := r.gate()
		time.AfterFunc(time.Second, r.pageAfter(0, g))
		go g.Close(t.Context())
		r.startsAfter(time.Second, r.gate(), about("a", "7"))
	})
	bubble(t, "one that waits goes on waiting", func(t *testing.T, r *rig) {
		g := r.gate()
		a := r.startsAfter(0, g, about("a", "7"))
		time.AfterFunc(time.Second, func() { g.Close(t.Context()) })
		time.AfterFunc(2*time.Second, func() { a.Settle(done("ok")) })
		r.pageAfter(2*time.Second, g)()
		r.noTurnsLeft(g)
	})
}

// A stranger opens a hundred pages a second and ends none, on the objects of the deliveries to come.
func TestManyPages(t *testing.T) {
	bubble(t, "each delivery runs, alone and within its wait", func(t *testing.T, r *rig) {
		gates := []*lock.Gate{r.gate(), r.gate()}
		var wg sync.WaitGroup
		var running sync.Map
		for i := range max(1000, *manyTurns) {
			object := fmt.Sprint(i)
			gates[i%2].AwaitPage(t.Context(), "shop", "thanks", turnsOn(object))
			time.Sleep(10 * time.Millisecond)
			if i%99 != 0 {
				continue
			}
			for k, g := range gates {
				wg.Go(func() { g.AwaitPage(t.Context(), "shop", "thanks", turnsOn(object)) })
				wg.Go(func() {
					began := time.Now()
					if ran := r.workAlone(g, about(fmt.Sprint(i, "-", k), object), &running); ran == 0 || time.Since(began) > 2*turnWait {
						t.Errorf("on object %s: %d attempts after %v", object, ran, time.Since(began))
					}
				})
			}
		}
		wg.Wait()
		time.Sleep(lock.MaxPageTurn)
		r.noTurnsLeft(gates...)
	})
}
