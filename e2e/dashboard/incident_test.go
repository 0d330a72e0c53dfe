package dashboard

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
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
	n := &incident{serve(t, shop.URL, "app_limit: 10s\nwait: 1s"), shop.dir}
	faulty := func(number int, fault, want string) {
		d := faultyOrder(number, fault)
		n.deliver(d, want)
		n.deliver(d, "held")
	}
	for number := firstOrder; number < hangsBefore; number++ {
		faulty(number, "database down", "failed")
	}
	faulty(killed, "killed after", "failed")
	var hanging sync.WaitGroup
	hanging.Go(func() { faulty(hangsBefore, "hangs before", "unknown") })
	hanging.Go(func() { faulty(hangsAfter, "hangs after", "unknown") })
	for number := killed + 1; number <= lastOrder; number++ {
		n.deliver(order(number), "fresh")
	}
	n.deliver(forged(), "unverified")
	hanging.Wait()
	n.waitForLog(2*33 + 47)
	return n
}

// charges returns how often the app charged an order.
func (n *incident) charges(number int) int {
	text, err := os.ReadFile(n.dir + "/charges")
	if err != nil {
		n.t.Fatal(err)
	}
	return strings.Count(string(text), fmt.Sprintln(number))
}

// TestIncident acts as an operator who resolves 33 held events in the dashboard on a phone,
// following docs/guides/runbook.md. It uses the command line only to compare its output with
// the dashboard.
func TestIncident(t *testing.T) {
	t.Parallel()
	n := newIncident(t)
	b := n.tab(newBrowser(t), "alice", "/")
	b.waitFor("Deliveries 114")
	headline, _, _ := strings.Cut(n.cli("status", "--quiet"), "\n")
	b.shows(headline, "33 events need attention")
	b.check()
	b.follow("Review events")
	b.shows("30 events: the app responded with an error",
		"2 events: the app did not respond in time", "1 event: the connection to the app broke")
	b.check()
	b.picture("groups")

	n.retryServerErrors(b)
	n.lookUpAndDecide(b, "app broke", killed)
	n.lookUpAndDecide(b, "in time", hangsAfter)
	n.lookUpAndDecide(b, "in time", hangsBefore)
	b.waitFor("stripe protected")
	for number := firstOrder; number <= lastOrder; number++ {
		n.deliver(order(number), "replay")
		if n.charges(number) != 1 {
			t.Errorf("order %d was charged %d times", number, n.charges(number))
		}
	}
	n.compareCounts(b)
	b.follow("Audit log")
	b.shows("ops for alice: database was down")
	if b.count("main li") != 33 {
		t.Errorf("the audit log shows %d decisions, want 33", b.count("main li"))
	}
	b.picture("audit")
	b.check()
}

func (n *incident) retryServerErrors(b *tab) {
	b.follow("30 events")
	b.shows("payment_intent.succeeded", "500 SQLSTATE[HY000] [2002] Connection refused")
	b.check()
	b.picture("waiting")
	b.follow("Resolve all 30")
	b.shows("Resolve 30 events", "30 × 500 SQLSTATE")
	b.tap("It did not: retry")
	b.check()
	b.picture("preview")
	b.confirm("database was down")
	b.shows("Retry: 30 of 30 succeeded")
	b.check()
	b.follow("Back to the overview")
}

func (n *incident) lookUpAndDecide(b *tab, cause string, number int) {
	key := fmt.Sprint("evt_3Q8xLk", number)
	testenv.EventuallyWithin(n.t, waitLimit, "app_limit to pass", func() bool { return !strings.Contains(n.cli("events", "show", key), "--force") })
	b.follow("Review events")
	b.shows(cause)
	b.follow(key)
	b.shows(slices.Concat(strings.Split(n.cli("events", "show", key), "\n")[1:3],
		[]string{fmt.Sprint("order ", number), "Asia/Tokyo", "Stripe-Signature: [redacted]"})...)
	if number == killed {
		b.shows("502 Bad Gateway nginx")
		b.check()
	}
	if n.charges(number) > 0 {
		b.follow("It took effect")
	} else {
		b.follow("It did not: retry")
	}
	b.confirm("looked the order up")
	b.shows("1 of 1 succeeded")
	b.follow("Back to the overview")
}

// compareCounts checks that the dashboard, the admin API and the metrics match the deliveries
// sent.
func (n *incident) compareCounts(b *tab) {
	b.waitFor("Deliveries 225")
	b.shows("Duplicates stopped 113", "Possible second runs 31", "Rejected 1")
	var report struct {
		Total struct {
			Deliveries, Duplicates float64
			Results                map[string]float64
			Possible               float64 `json:"possible_second_runs"`
		}
	}
	if err := json.Unmarshal(n.report(), &report); err != nil || report.Total.Deliveries != 225 {
		n.t.Fatal(report, err)
	}
	agree := func(reported float64, metric string, labels ...string) {
		if counted := n.Metric(n.t, metric, labels...); counted != reported {
			n.t.Errorf("%s%v = %v, but the report has %v", metric, labels, counted, reported)
		}
	}
	agree(report.Total.Deliveries, "oncegate_deliveries_total")
	agree(report.Total.Duplicates, "oncegate_duplicates_total")
	agree(report.Total.Possible, "oncegate_possible_second_runs_total")
	for word, reported := range report.Total.Results {
		agree(reported, "oncegate_deliveries_total", "result="+word)
	}
}
