package dashboard

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// An incident is a PHP-FPM app behind nginx that has had 30 errors, two timeouts and a
// killed worker.
type incident struct {
	*gate
	dir string
}

const firstOrder, hangsBefore, hangsAfter, killed, lastOrder = 4400, 4430, 4431, 4432, 4479

// A phpShop runs testdata/shop.php in PHP-FPM behind nginx.
type phpShop struct {
	*testenv.NginxServer
	dir string
}

func newPHPShop(t *testing.T, workers int) *phpShop {
	dir := testenv.Dir(t)
	if err := errors.Join(os.CopyFS(dir, os.DirFS("testdata")), testenv.Own(dir)); err != nil {
		t.Fatal(err)
	}
	fpm := testenv.PHPFPM(t, testenv.Pool{Children: workers})
	t.Cleanup(func() { fpm.Signal(t, syscall.SIGTERM); fpm.Wait(t, time.Minute) }) // workers may be hanging
	nginx := testenv.Nginx(t, func(listen, _ string) string {
		return fmt.Sprintf("server { listen %s; location / { fastcgi_pass unix:%s; include /etc/nginx/fastcgi_params; fastcgi_param SCRIPT_FILENAME %s/shop.php; } }",
			listen, fpm.Socket, dir)
	})
	return &phpShop{nginx, dir}
}

// faultyOrder returns an order whose first attempt fails as described in testdata/shop.php.
func faultyOrder(number int, fault string) harness.Delivery {
	d := order(number)
	d.Header.Set("X-Fault", fault)
	return d
}

func newIncident(t *testing.T) *incident {
	shop := newPHPShop(t, 5)
	in := &incident{serve(t, shop.URL, "app_limit: 10s\nwait: 1s"), shop.dir}
	faulty := func(number int, fault, want string) {
		d := faultyOrder(number, fault)
		in.deliver(d, want)
		in.deliver(d, "held")
	}
	for number := firstOrder; number < hangsBefore; number++ {
		faulty(number, "database down", "failed")
	}
	faulty(killed, "killed after", "failed")
	var hanging sync.WaitGroup
	hanging.Go(func() { faulty(hangsBefore, "hangs before", "unknown") })
	hanging.Go(func() { faulty(hangsAfter, "hangs after", "unknown") })
	for number := killed + 1; number <= lastOrder; number++ {
		in.deliver(order(number), "fresh")
	}
	in.deliver(forged(), "unverified")
	hanging.Wait()
	in.waitForLog(2*33 + 47)
	return in
}

// charges returns how often the app charged an order.
func (in *incident) charges(number int) int {
	text, err := os.ReadFile(in.dir + "/charges")
	if err != nil {
		in.t.Fatal(err)
	}
	return strings.Count(string(text), fmt.Sprintln(number))
}

// TestIncident acts as an operator who resolves 33 held events in the dashboard on a phone,
// following docs/guides/runbook.md. It uses the command line only to compare its output with
// the dashboard.
func TestIncident(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	tb := in.tab(newBrowser(t), "alice", "/")
	tb.waitFor("Deliveries 114")
	headline, _, _ := strings.Cut(in.cli("status", "--quiet"), "\n")
	tb.shows(headline, "33 events need attention")
	tb.check()
	tb.follow("Review events")
	tb.shows("30 events: the app responded with an error",
		"2 events: the app did not respond in time", "1 event: the app reported that it was unavailable, or the web server could not reach it or lost it")
	tb.check()
	tb.picture("groups")

	in.retryServerErrors(tb)
	in.lookUpAndDecide(tb, "lost it", killed)
	in.lookUpAndDecide(tb, "in time", hangsAfter)
	in.lookUpAndDecide(tb, "in time", hangsBefore)
	tb.waitFor("stripe protected")
	for number := firstOrder; number <= lastOrder; number++ {
		in.deliver(order(number), "replay")
		if in.charges(number) != 1 {
			t.Errorf("order %d was charged %d times", number, in.charges(number))
		}
	}
	in.compareCounts(tb)
	tb.follow("Audit log")
	tb.shows("ops for alice: database was down The stored request was sent, and succeeded.")
	tb.shows("30 events on stripe", "30 of 30 succeeded.")
	if tb.count("main li") != 34 {
		t.Errorf("the audit log shows %d decisions, want 34", tb.count("main li"))
	}
	tb.picture("audit")
	tb.check()
}

func (in *incident) retryServerErrors(tb *tab) {
	tb.follow("30 events")
	tb.shows("payment_intent.succeeded", "500 SQLSTATE[HY000] [2002] Connection refused")
	tb.check()
	tb.picture("waiting")
	tb.follow("Resolve all 30")
	tb.shows("Resolve 30 events", "30 × 500 SQLSTATE")
	tb.follow("It did not: retry")
	tb.check()
	tb.picture("preview")
	tb.confirm("database was down")
	tb.shows("Retry: 30 of 30 succeeded")
	tb.check()
	tb.follow("Back to the overview")
}

func (in *incident) lookUpAndDecide(tb *tab, cause string, number int) {
	key := fmt.Sprint("evt_3Q8xLk", number)
	testenv.EventuallyWithin(in.t, waitLimit, "app_limit to pass", func() bool { return !strings.Contains(in.cli("events", "show", key), "--force") })
	tb.follow("Review events")
	tb.shows(cause)
	tb.follow(key)
	printed := strings.Split(in.cli("events", "show", key), "\n")
	runs, outlook := printed[0], printed[2:4]
	tb.shows(outlook...)
	tb.shows(runs, fmt.Sprint("order ", number), " UTC", "Stripe-Signature: [redacted]")
	if number == killed {
		tb.shows("502 Bad Gateway nginx")
		tb.check()
	}
	if in.charges(number) > 0 {
		tb.follow("It took effect")
		tb.confirm("looked the order up")
		tb.shows("Marked 1 event as done")
	} else {
		tb.follow("It did not: retry")
		tb.confirm("looked the order up")
		tb.shows("Retry: 1 of 1 succeeded")
	}
	tb.follow("Back to the overview")
}

// compareCounts checks that the dashboard, the admin API and the metrics match the deliveries
// sent.
func (in *incident) compareCounts(tb *tab) {
	tb.waitFor("Deliveries 194")
	tb.shows("Duplicates stopped 113", "Possible second runs 31", "Rejected 1")
	var report struct {
		Total struct {
			Deliveries, Duplicates float64
			Results                map[string]float64
			Retries                map[string]float64 `json:"operator_retries"`
			Possible               float64            `json:"possible_second_runs"`
		}
	}
	if err := json.Unmarshal(in.report(), &report); err != nil || report.Total.Deliveries != 194 {
		in.t.Fatal(report, err)
	}
	agree := func(reported float64, metric string, labels ...string) {
		if counted := in.Metric(in.t, metric, labels...); counted != reported {
			in.t.Errorf("%s%v = %v, but the report has %v", metric, labels, counted, reported)
		}
	}
	const retries = 31
	agree(retries, "oncegate_deliveries_total", "by=operator")
	agree(report.Total.Deliveries+retries, "oncegate_deliveries_total")
	agree(report.Total.Duplicates, "oncegate_duplicates_total")
	agree(report.Total.Possible, "oncegate_possible_second_runs_total")
	for word, reported := range report.Total.Results {
		agree(reported+report.Total.Retries[word], "oncegate_deliveries_total", "result="+word)
	}
}
