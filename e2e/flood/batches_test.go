package flood

import (
	"crypto/hmac"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	_ "github.com/go-sql-driver/mysql" // database/sql driver
	"github.com/redis/go-redis/v9"
	_ "modernc.org/sqlite" // database/sql driver

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var sendBatches = flag.Bool("batches", false, "send large batches to each store")

const (
	batchSize     = 250 // the most events that GoCardless sends in one delivery
	batchesAtOnce = 4
	batchRounds   = 3
	// maxBytesPerEvent allows for the store's own overhead. A copy of the request would take 118 kB.
	maxBytesPerEvent = 20_000

	batchSecret = "secret_of_these_tests_only"
	batchRoute  = "\n  gocardless: {path: /gocardless, provider: gocardless, secrets: " + batchSecret + ", store_requests: full}\n"
)

// A measuredStore is a store whose size a test can read.
type measuredStore struct {
	url   string
	bytes func() int64
}

// sumOfColumns returns the size of the claims' large columns.
const sumOfColumns = `SELECT coalesce(sum(length(record)), 0) + coalesce(sum(length(request)), 0) + coalesce(sum(length(response_body)), 0)
	FROM oncegate_claims`

var measuredStores = map[string]func(*testing.T) measuredStore{
	"sqlite": func(t *testing.T) measuredStore {
		file := filepath.Join(testenv.Dir(t), "claims.db")
		const query = "SELECT (page_count - freelist_count) * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size"
		return measuredStore{"sqlite:" + file, func() int64 { return queryNumber(t, "sqlite", file, query) }}
	},
	"postgres": func(t *testing.T) measuredStore {
		url := testenv.Postgres(t).URL("postgres")
		// The table's size would include replaced rows, and hide copies that compress well.
		return measuredStore{url, func() int64 { return queryNumber(t, "pgx", url, sumOfColumns) }}
	},
	"mariadb": func(t *testing.T) measuredStore {
		server := testenv.MariaDB(t)
		database := server.Database(t)
		return measuredStore{server.URL(database), func() int64 { return queryNumber(t, "mysql", server.DSN(database), sumOfColumns) }}
	},
	"redis": func(t *testing.T) measuredStore {
		url := testenv.Redis(t).URL
		return measuredStore{url, func() int64 { return redisMemory(t, url) }}
	},
}

func queryNumber(t *testing.T, driver, source, query string) (n int64) {
	t.Helper()
	db, err := sql.Open(driver, source)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.QueryRowContext(t.Context(), query).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

func redisMemory(t *testing.T, url string) int64 {
	t.Helper()
	options, err := redis.ParseURL(url)
	if err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(options)
	defer client.Close()
	n, err := strconv.ParseInt(client.InfoMap(t.Context(), "memory").Item("Memory", "used_memory"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// gocardlessBatch returns a signed delivery of batchSize events. Each has about 470 bytes.
func gocardlessBatch(n int) harness.Delivery {
	var events []string
	for i := range batchSize {
		events = append(events, fmt.Sprintf(`{"id":"EV%06d%06d","resource_type":"payments","action":"confirmed","details":{"description":%q}}`,
			n, i, strings.Repeat("x", 370)))
	}
	body := fmt.Appendf(nil, `{"events":[%s],"meta":{"webhook_id":"WB%06d"}}`, strings.Join(events, ","), n)
	mac := hmac.New(sha256.New, []byte(batchSecret))
	mac.Write(body)
	header := http.Header{"Content-Type": {"application/json"}, "Webhook-Signature": {hex.EncodeToString(mac.Sum(nil))}}
	return harness.Delivery{Header: header, Body: body}
}

// With store_requests: full, as init sets it, batches must fit in the sidecar's memory and must not
// fill the store.
func TestLargeBatchesFitInMemoryAndInTheStore(t *testing.T) {
	if !*sendBatches {
		t.Skip(`"make long SUITE=flood" runs this test`)
	}
	for name, start := range measuredStores {
		t.Run(name, func(t *testing.T) { testLargeBatches(t, start(t)) })
	}
}

func testLargeBatches(t *testing.T, claims measuredStore) {
	var requests atomic.Int64
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		requests.Add(1)
	}))
	t.Cleanup(app.Close)
	gate := binary.Serve(t, harness.Config{
		Upstream: app.URL,
		Routes:   batchRoute,
		// A slow machine must not fail this test.
		Top:      fmt.Sprintf("namespace: shop\nstore: {url: %q}\nstore_timeout: 20s\n", claims.url),
		StateDir: testenv.Dir(t),
		Wrapper:  limitMemory(t),
	})
	sender := harness.NewSender()
	defer sender.Close()
	send := func(round int, want string) {
		var senders sync.WaitGroup
		for i := range batchesAtOnce {
			senders.Go(func() {
				resp := sender.Send(t.Context(), gate.URL+"/gocardless", gocardlessBatch(round*batchesAtOnce+i))
				if !resp.OK() || resp.Result() != want {
					t.Errorf("a batch got %v, want a 2xx with the result %s", resp, want)
				}
			})
		}
		senders.Wait()
	}

	empty := claims.bytes()
	for round := range batchRounds {
		send(round, "fresh")
	}
	const batches = batchRounds * batchesAtOnce
	perEvent := (claims.bytes() - empty) / (batches * batchSize)
	t.Logf("the store keeps %d bytes for each event; peak memory %d MiB", perEvent, highWater(t, gate.Pid())>>20)
	if perEvent > maxBytesPerEvent {
		t.Errorf("the store keeps %d bytes for each event, want at most %d", perEvent, maxBytesPerEvent)
	}
	send(0, "replay")
	if got := requests.Load(); got != batches {
		t.Errorf("the app received %d requests, want %d", got, batches)
	}
}
