package webhooks

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A replicaFixture is two replicas in front of one shop. They share a dedicated PostgreSQL
// server that the test may stop.
type replicaFixture struct {
	store *testenv.PostgresServer
	shop  *harness.Shop
	a, b  *harness.Gate
}

// newReplicas starts a replicaFixture. appLimit must allow for a slow shop on a busy
// machine.
func newReplicas(t *testing.T, appLimit time.Duration) *replicaFixture {
	t.Helper()
	r := &replicaFixture{
		store: testenv.Postgres(t),
		shop:  harness.NewShop(t, harness.ShopOptions{Database: harness.OnPostgres(t, servers.Postgres(t))}),
	}
	c := harness.Config{
		Upstream: r.shop.URL, Routes: harness.StripeRoute,
		Top: fmt.Sprintf("namespace: shop\nstore: {url: %q}\nlease: 3s\napp_limit: %v\n", r.store.URL("postgres"), appLimit),
	}
	r.a, r.b = binary.Serve(t, c), binary.Serve(t, c)
	return r
}

func (r *replicaFixture) gates() []*harness.Gate { return []*harness.Gate{r.a, r.b} }

// secondRuns returns the possible second runs counted by both replicas.
func (r *replicaFixture) secondRuns(t *testing.T) float64 {
	t.Helper()
	return r.a.Metric(t, "oncegate_possible_second_runs_total") + r.b.Metric(t, "oncegate_possible_second_runs_total")
}

// TestReplicasOnce sends twenty concurrent copies of every event, spread over both replicas.
func TestReplicasOnce(t *testing.T) {
	const events, copies = 100, 20
	r := newReplicas(t, time.Minute)
	work := harness.Deliveries(events, copies)
	responses := whileSending(t, work, r.gates(), func(context.Context) {})
	first := make(firstResponses)
	first.check(t, work, responses)
	shopRanEachOnce(t, r.shop, events)

	rand.Shuffle(len(work), func(i, j int) { work[i], work[j] = work[j], work[i] })
	first.check(t, work, whileSending(t, work, r.gates(), func(context.Context) {}))
	shopRanEachOnce(t, r.shop, events)
}

// A replica that lacks the new secret can neither verify nor decrypt the others' events.
func TestReplicaWithOutdatedSecretLeavesInboxToTheOthers(t *testing.T) {
	t.Parallel()
	const events = 60
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{} })
	store := servers.Postgres(t)
	top := fmt.Sprintf("namespace: shop\nstore: {url: %q}\n", store.URL(store.Database(t)))
	serve := func(secret string) *harness.Gate {
		routes := "\n  gitlab: {path: /gitlab, provider: gitlab, mode: inbox, secrets: " + secret + "}\n"
		return binary.Serve(t, harness.Config{Upstream: app.URL, Routes: routes, Top: top})
	}
	current := []*harness.Gate{serve(routeToken), serve(routeToken)}
	inbox := func(args ...string) {
		t.Helper()
		args = slices.Concat([]string{"inbox"}, args, []string{"--config", current[0].File})
		if out, err := exec.Command(binary.Path(t), args...).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	inbox("pause", "gitlab", "--reason", "rotation")
	serve("token-before-the-rotation")
	sender := harness.NewSender()
	defer sender.Close()
	push := func(i int) harness.Delivery { return gitLabPush(fmt.Sprintf("push-%02d", i), routeToken) }
	for i := range events {
		harness.WantSuccess(t, sender.Send(t.Context(), current[i%2].URL+"/gitlab", push(i)), "accepted")
	}
	// Freeze the current replicas, so that the outdated one meets the events first.
	for _, gate := range current {
		gate.Pause(t)
	}
	inbox("resume", "gitlab")
	pause(t.Context(), 3*time.Second) // longer than the polls for the switch and for events
	for _, gate := range current {
		gate.Resume(t)
	}
	testenv.Eventually(t, "every event has run", func() bool { return len(app.Requests()) >= events })
	for i := range events {
		if got := app.Hits(string(push(i).Body)); got != 1 {
			t.Errorf("event %d ran %d times, want once", i, got)
		}
	}
	for _, r := range app.Requests() {
		if got := r.Header.Get("X-Gitlab-Token"); got != routeToken {
			t.Errorf("the app received the token %q, want %q", got, routeToken)
		}
	}
}

// Graceful restarts of the replicas or the store must not cause a second run.
func TestReplicasGracefulRestarts(t *testing.T) {
	const events, copies = 80, 5
	for name, disturb := range map[string]func(*testing.T, *replicaFixture, context.Context){
		"a rolling restart": func(t *testing.T, r *replicaFixture, busy context.Context) {
			for _, gate := range r.gates() {
				pause(busy, 400*time.Millisecond)
				gate.Stop(t)
				gate.Start(t)
			}
		},
		"the store restarts": func(t *testing.T, r *replicaFixture, busy context.Context) {
			for range 2 {
				pause(busy, 500*time.Millisecond)
				r.store.Stop(t)
				r.store.Start(t)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplicas(t, time.Minute)
			work := harness.Deliveries(events, copies)
			responses := whileSending(t, work, r.gates(), func(busy context.Context) { disturb(t, r, busy) })
			make(firstResponses).check(t, work, responses)
			shopRanEachOnce(t, r.shop, events)
		})
	}
}

// If a replica crashes or freezes, its running events become unknown and may run again.
// Every repeat must have a higher attempt number and be counted.
func TestReplicasKilledOrPaused(t *testing.T) {
	const events, copies = 80, 5
	t.Run("one is killed and started again", func(t *testing.T) {
		r := newReplicas(t, 5*time.Second)
		var before int
		work := harness.Deliveries(events, copies)
		responses := whileSending(t, work, r.gates(), func(busy context.Context) {
			for range 3 {
				pause(busy, 500*time.Millisecond)
				r.a.Kill(t)
				before = len(r.shop.Runs(t))
				r.a.Start(t)
			}
		})
		allAccepted(t, work, responses)
		secondRuns := checkAttemptNumbers(t, r.shop, events, before)
		if got := r.secondRuns(t); got < float64(secondRuns) {
			t.Errorf("%v possible second runs were counted, and %d happened", got, secondRuns)
		}
	})
	t.Run("one is paused past its lease", func(t *testing.T) {
		r := newReplicas(t, 5*time.Second)
		work := harness.Deliveries(events, copies)
		responses := whileSending(t, work, r.gates(), func(busy context.Context) {
			pause(busy, 500*time.Millisecond)
			r.b.Pause(t)
			pause(busy, 9*time.Second) // longer than the lease plus app_limit
			r.b.Resume(t)
		})
		allAccepted(t, work, responses)
		secondRuns := checkAttemptNumbers(t, r.shop, events, 0)
		if got := r.secondRuns(t); got < float64(secondRuns) {
			t.Errorf("%v possible second runs were counted, and %d happened", got, secondRuns)
		}
	})
}
