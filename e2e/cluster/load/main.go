// Load sends webhooks and page requests to a site from inside the cluster.
//
// It prints a line when the traffic has started. Each line on standard input replaces the
// signing secret. At the end of the input, it waits for its requests and prints a JSON report.
//
// If paths are given as arguments, it only prints their responses. It then sends the header of a
// load balancer that ends TLS.
package main

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	site     = flag.String("url", "", "the site's URL")
	prefix   = flag.String("prefix", "evt", "the prefix of event IDs")
	secret   = flag.String("secret", "", "the initial signing secret")
	copies   = flag.Int("copies", 2, "the number of deliveries of each event; 0 sends only page requests")
	receive  = flag.String("receive", "", "only print the bodies of the requests to this address")
	useInbox = flag.Bool("inbox", true, "also send events to the inbox route")
)

type generator struct {
	running sync.WaitGroup
	secret  atomic.Value

	mu     sync.Mutex // guards report
	report struct {
		Pages                               int
		Events, FailedPages, Unacknowledged []string
	}
}

func main() {
	flag.Parse()
	if *receive != "" {
		show := func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(os.Stdout, r.Body) }
		server := http.Server{Addr: *receive, Handler: http.HandlerFunc(show), ReadHeaderTimeout: time.Minute}
		log.Fatal(server.ListenAndServe())
	}
	if flag.NArg() > 0 {
		for _, path := range flag.Args() {
			if err := printPage(path); err != nil {
				log.Fatal(err)
			}
		}
		return
	}
	var g generator
	g.secret.Store(*secret)
	ctx, stop := context.WithCancel(context.Background())
	g.start(ctx)
	fmt.Println("started")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		g.secret.Store(lines.Text())
	}
	stop()
	g.running.Wait()
	if err := json.NewEncoder(os.Stdout).Encode(g.report); err != nil {
		log.Fatal(err)
	}
}

func printPage(path string) error {
	client := http.Client{Timeout: time.Minute, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	request, err := http.NewRequest(http.MethodGet, *site+path, nil)
	if err != nil {
		return err
	}
	request.Header.Set("X-Forwarded-Proto", "https")
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	fmt.Printf("%s %d %s %.80q\n", path, response.StatusCode, response.Header.Get("Location"), body)
	return err
}

func (g *generator) start(ctx context.Context) {
	// The longer pauses leave a connection idle for the whole of the app's preStop hooks, which
	// take 15 and 18 seconds.
	for _, pause := range []time.Duration{time.Second, time.Second, time.Second, 17 * time.Second, 21 * time.Second} {
		client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{}}
		g.repeat(ctx, pause, func() { g.getPage(client, "/up") })
	}
	// Send slow requests too. During a rollout, they keep a terminating pod alive after its
	// app has stopped accepting new requests.
	g.repeat(ctx, 5*time.Second, func() {
		g.running.Go(func() { g.getPage(withoutKeepAlive, "/up?seconds=24") })
	})
	if *copies == 0 {
		return
	}
	g.repeat(ctx, 2*time.Second, func() { g.sendEvent("stripe", 3) })
	if *useInbox {
		// Start with a backlog in the inbox. New events then arrive about as fast as the two
		// pods can deliver them, so the backlog lasts for the whole test.
		for range 6 {
			g.sendEvent("inbox", 3)
		}
		g.repeat(ctx, 1800*time.Millisecond, func() { g.sendEvent("inbox", 3) })
	}
}

var withoutKeepAlive = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}

func (g *generator) repeat(ctx context.Context, pause time.Duration, f func()) {
	g.running.Go(func() {
		for ctx.Err() == nil {
			f()
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
		}
	})
}

func (g *generator) getPage(client *http.Client, path string) {
	err := check(client.Get(*site + path))
	g.mu.Lock()
	defer g.mu.Unlock()
	g.report.Pages++
	if err != nil {
		g.report.FailedPages = append(g.report.FailedPages, fmt.Sprintf("%s %s: %v", time.Now().Format(time.TimeOnly), path, err))
	}
}

// sendEvent starts the deliveries of a new event, on which the app will work for some seconds.
func (g *generator) sendEvent(route string, seconds int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	id := fmt.Sprintf("%s_%s_%d", *prefix, route, len(g.report.Events))
	g.report.Events = append(g.report.Events, id)
	body := fmt.Sprintf(`{"id":%q,"object":"event","type":"invoice.paid","seconds":%d}`, id, seconds)
	for range *copies {
		g.running.Go(func() {
			if err := g.deliverWithRetries(route, body); err != nil {
				g.mu.Lock()
				defer g.mu.Unlock()
				g.report.Unacknowledged = append(g.report.Unacknowledged, fmt.Sprintf("%s: %v", id, err))
			}
		})
	}
}

func (g *generator) deliverWithRetries(route, body string) error {
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(3 * time.Second) {
		if err := g.deliver(route, body); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

func (g *generator) deliver(route, body string) error {
	request, err := http.NewRequest(http.MethodPost, *site+"/"+route+"/webhook", strings.NewReader(body))
	if err != nil {
		return err
	}
	now := time.Now().Unix()
	mac := hmac.New(sha256.New, []byte(g.secret.Load().(string)))
	fmt.Fprintf(mac, "%d.%s", now, body)
	request.Header.Set("Stripe-Signature", fmt.Sprintf("t=%d,v1=%x", now, mac.Sum(nil)))
	request.Header.Set("Content-Type", "application/json")
	return check(withoutKeepAlive.Do(request))
}

// check returns an error unless the response is complete and successful.
func check(response *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return err
	}
	if response.StatusCode/100 != 2 {
		return errors.New(response.Status + " " + response.Header.Get("Oncegate-Result"))
	}
	return nil
}
