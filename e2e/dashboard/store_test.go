package dashboard

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/go-rod/rod"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A trouble is a store, and a way to break and repair it.
type trouble struct {
	url        string
	server     *testenv.Process
	begin, end func()
	cause      string // part of the error if the store can still be read, or else ""
}

// TestStoreTrouble breaks the store of two replicas under open pages, which nobody touches.
func TestStoreTrouble(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	var all sync.WaitGroup // the scenarios mostly wait, so run all at once regardless of -parallel
	for store, start := range map[string]func(*testing.T, string) trouble{"PostgreSQL": troubledPostgres, "Redis": troubledRedis} {
		for _, fault := range []string{"stalled", "full", "read-only", "stopped"} {
			all.Go(func() {
				t.Run(fault+" "+store, func(t *testing.T) { testTrouble(t, browser, start(t, fault)) })
			})
		}
	}
	all.Wait()
}

// processTrouble returns a trouble in which the server is "stalled" or "stopped".
func processTrouble(t *testing.T, url string, server *testenv.Process, fault string) trouble {
	if fault == "stalled" {
		return trouble{url: url, server: server, begin: func() { server.Pause(t) }, end: func() { server.Resume(t) }}
	}
	return trouble{url: url, server: server, begin: func() { server.Stop(t) }, end: func() { server.Start(t) }}
}

func troubledRedis(t *testing.T, fault string) trouble {
	server := testenv.Redis(t)
	command := func(args ...string) func() {
		return func() {
			if out, err := exec.Command("redis-cli", append([]string{"-u", server.URL}, args...)...).CombinedOutput(); err != nil {
				t.Fatalf("redis-cli: %v: %s", err, out)
			}
		}
	}
	switch fault {
	case "full":
		return trouble{server.URL, server.Process, command("config", "set", "maxmemory", "1"), command("config", "set", "maxmemory", "0"), "OOM"}
	case "read-only":
		primary := testenv.Listen(t, "127.0.0.1:0") // it never responds, so the data stays
		host, port, _ := strings.Cut(primary.Addr().String(), ":")
		return trouble{server.URL, server.Process, command("replicaof", host, port), command("replicaof", "no", "one"), "replica"}
	}
	return processTrouble(t, server.URL, server.Process, fault)
}

func troubledPostgres(t *testing.T, fault string) trouble {
	if fault == "full" {
		return fullPostgres(t)
	}
	server := testenv.Postgres(t)
	if fault != "read-only" {
		return processTrouble(t, server.URL("postgres"), server.Process, fault)
	}
	set := func(value string) func() {
		return func() {
			server.Exec(t, "postgres", "ALTER SYSTEM SET default_transaction_read_only = "+value)
			server.Exec(t, "postgres", "SELECT pg_reload_conf()")
		}
	}
	return trouble{server.URL("postgres"), server.Process, set("on"), set("off"), "read-only"}
}

// fullPostgres keeps the tables on a small file system. The write-ahead log has room, so the server
// keeps running, and may still update a record in place.
func fullPostgres(t *testing.T) trouble {
	dir := testenv.Dir(t)
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=24m,mode=700"); err != nil {
		t.Fatalf("mounting a small disk requires root: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	if err := testenv.Own(dir); err != nil {
		t.Fatal(err)
	}
	server := testenv.Postgres(t)
	server.Exec(t, "postgres", "CREATE TABLESPACE small LOCATION '"+dir+"'")
	server.Exec(t, "postgres", "CREATE DATABASE shop TABLESPACE small")
	fill := func() {
		if err := os.WriteFile(dir+"/filler", make([]byte, 24<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("got %v, want a full disk", err)
		}
	}
	return trouble{server.URL("shop"), server.Process, fill, func() { os.Remove(dir + "/filler") }, "No space left"}
}

func testTrouble(t *testing.T, browser *rod.Browser, store trouble) {
	app := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		if strings.Contains(string(r.Body), "evt_dead") {
			return harness.Reply{Status: 422}
		}
		return harness.Reply{Status: 200}
	})
	start := func() *gate {
		return &gate{t: t, Gate: binary.Serve(t, harness.Config{
			Upstream: app.URL,
			Top:      fmt.Sprintf("namespace: shop\nadmin_tokens: {ops: {token: %s}}\nstore: %s\n", token, store.url),
			Routes: harness.StripeRoute + "    mode: inbox\n    give_up_after: {tries: 1}\n" +
				"  connect: {path: /connect, provider: stripe, mode: observe, secrets: " + harness.Secret + "}\n" +
				"  legacy: {path: /legacy, provider: stripe, mode: off, secrets: " + harness.Secret + "}\n",
		})}
	}
	one, two := start(), start()
	shop := &site{t: t, gate: one}
	shop.deliverUntilAccepted(payment("evt_dead1", "1"))
	shop.deliverUntilAccepted(payment("evt_dead2", "2"))
	overview, search := one.tab(browser, "alice", "/"), two.tab(browser, "bob", "/events")
	overview.waitFor("Need a person 2")
	overview.shows("Deliveries on legacy are not counted")

	// Neither a slow load nor an open drawer may stop the updates.
	store.server.Pause(t)
	resumed := time.AfterFunc(2*time.Second, func() { store.server.Resume(t) })
	defer resumed.Stop()
	overview.open("/")
	overview.waitFor("Hour by hour")
	overview.tap("Hour by hour")

	store.begin()
	if store.cause == "" {
		overview.learns("The store is unavailable")
	} else {
		defer keepDelivering(one, two)()
		overview.learns("The store can be read, but oncegate cannot record events in it")
		overview.shows("Need a person 2", "2 events are dead", store.cause)
		if overview.count("details[open]") != 1 {
			t.Error("an update closed the drawer")
		}
	}
	overview.shows("stripe failing Deliveries are rejected with a 503", "connect observing The mode is observe", "legacy off The mode is off")
	search.learns("oncegate cannot write to the store")
	shop.waitForStatus(func(text string, code int) bool {
		counted := store.cause == "" || strings.Contains(text, "2 events are dead")
		return code == 4 && counted && strings.Contains(text, "connect observing")
	})
	for _, path := range []string{"/connect", "/legacy"} {
		if response := one.send(path, order(3)); !response.OK() {
			t.Errorf("%s: got %v, want the app's 200", path, response)
		}
	}
	if store.cause != "" {
		search.open("/inbox")
		search.waitFor("stripe failing The inbox cannot store or deliver events")
		search.open("/status")
		search.waitFor("The store cannot be used")
		search.open("/events")
	}

	store.end()
	shop.deliverUntilAccepted(order(4))
	overview.learns("2 events need attention")
	search.waitUntil("the warning to end", func() bool { return !strings.Contains(search.text(), "cannot write") })
}

// keepDelivering sends a large event to each replica every second, until it is accepted. The event
// does not fit into the space that a full database has left in its files.
func keepDelivering(replicas ...*gate) (stop func()) {
	var padding strings.Builder
	for padding.Len() < 200<<10 {
		padding.WriteString(rand.Text())
	}
	done := make(chan struct{})
	var senders sync.WaitGroup
	for i, g := range replicas {
		senders.Go(func() {
			for n := 0; ; {
				if g.send(harness.WebhookPath, payment(fmt.Sprintf("evt_large%d_%d", i, n), `1"},"note":{"text":"`+padding.String())).OK() {
					n++
				}
				select {
				case <-done:
					return
				case <-time.After(time.Second):
				}
			}
		})
	}
	return func() {
		close(done)
		senders.Wait()
	}
}

// learns waits until the page shows the phrase by itself, unlike waitFor, which asks it to update.
func (tb *tab) learns(phrase string) {
	tb.t.Helper()
	began := time.Now()
	for !strings.Contains(tb.text(), phrase) {
		if time.Since(began) > waitLimit {
			tb.t.Fatalf("the page never showed %q:\n%.2000s", phrase, tb.text())
		}
		time.Sleep(500 * time.Millisecond)
	}
	tb.t.Logf("the page showed %q after %v", phrase, time.Since(began).Round(time.Second))
}

// A screen reader loses its place when the elements of a page are replaced.
func TestUpdateKeepsUnchangedElements(t *testing.T) {
	t.Parallel()
	g := serve(t, failingApp(t), "")
	g.deliver(order(4471), "failed")
	g.waitForLog(1)
	tb := g.tab(newBrowser(t), "alice", "/")
	tb.waitFor("evt_3Q8xLk4471")
	tb.eval(`() => { window.heading = document.querySelectorAll("h2")[1] }`)
	g.deliver(order(4472), "failed")
	tb.waitFor("evt_3Q8xLk4472")
	if tb.eval(`() => heading.isConnected`) != "true" {
		t.Error("an update replaced a heading that has not changed")
	}
}

func TestPageSaysWhenItsUpdatesAreHeldBack(t *testing.T) {
	t.Parallel()
	g := serve(t, failingApp(t), "", "mode: inbox", "backlog: {count: 1}")
	tb := g.tab(newBrowser(t), "alice", "/inbox")
	tb.tap("Pause stripe")
	tb.fill("Reason for the pause", "deploy")
	g.cli("inbox", "pause", "stripe", "--reason", "by bob")
	tb.waitFor("Updates are paused while you type")
	if got := tb.eval(`() => document.activeElement.value`); got != "deploy" {
		t.Errorf("the field contains %q, want what was typed", got)
	}
	tb.eval(`() => scrollTo(0, 0)`)
	if covered := tb.eval(`() => document.querySelector("#toast a").getBoundingClientRect().top < document.querySelector("main").offsetTop`); covered != "false" {
		t.Error("the notice covers the navigation")
	}
	tb.eval(`() => { document.activeElement.form.reset(); document.activeElement.blur() }`)
	tb.waitFor("by bob")

	// The paused inbox fills up, and then rejects one event twice.
	number := 0
	testenv.EventuallyWithin(t, waitLimit, "the inbox to fill up", func() bool {
		number++
		time.Sleep(time.Second)
		return g.send(harness.WebhookPath, order(number)).Result() == "overload"
	})
	g.deliver(order(number), "overload")
	tb.open("/rejected")
	tb.waitFor("2 verified deliveries were rejected")
	tb.waitFor("2 overload on stripe")
	tb.follow("View events")
	testenv.EventuallyWithin(t, waitLimit, "the list to show the rejected event", func() bool {
		tb.navigate(func() { tb.page.MustReload() }) // the delivery log is written in the background
		return strings.Contains(tb.text(), fmt.Sprint("evt_3Q8xLk", number))
	})
}
