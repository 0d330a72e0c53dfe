//go:build integration

package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"oncegate/internal/testenv"
)

func TestDecisionSurvivesAKillDuringItsRetry(t *testing.T) {
	t.Parallel()
	for name, store := range testStores {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int64
			app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				if requests.Add(1) > 1 {
					<-r.Context().Done()
				}
				w.WriteHeader(http.StatusInternalServerError)
			}))
			t.Cleanup(app.Close)
			f := newFixture(t)
			text := f.configText(app.URL, "namespace: shop\nstore: {accept_risks: [acknowledged], url: '"+store(t)+"'}")
			writeFile(t, f.file, strings.Replace(text, "admin: 127.0.0.1:0", fmt.Sprint("admin: 127.0.0.1:", testenv.Port(t)), 1))
			f.start(t)
			<-f.deliverAsync(t, "evt_1")

			retry := exec.Command(binary(t), "events", "retry", "evt_1", "--reason", "the app was fixed", "--force", "--yes", "--config", f.file)
			if err := retry.Start(); err != nil {
				t.Fatal(err)
			}
			defer retry.Wait()
			testenv.Eventually(t, "the retry to reach the app", func() bool { return requests.Load() == 2 })
			f.signal(t, os.Kill)
			f.waitExit(t)

			out := f.shell(t, "oncegate events audit")
			if !regexp.MustCompile(`retry +stripe +evt_1 +started +admin for .+ the app was fixed`).MatchString(out) {
				t.Errorf("the audit log lacks the retry:\n%s", out)
			}
			if got, want := strings.Contains(out, "the audit log of one replica"), name == "Redis"; got != want {
				t.Errorf("the notice about replicas is printed: %t, want %t", got, want)
			}
		})
	}
}

func TestStoreCopyCarriesTheAuditLogAndHistory(t *testing.T) {
	t.Parallel()
	for name, store := range testStores {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
			defer app.Close()
			key := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("0123456789abcdef", 2)))
			settings := "drain_delay: 0s\nnamespace: shop\nencryption_keys: [{id: k1, key: " + key + "}]\n"
			f := serveProcess(t, app.URL, settings)
			<-f.deliverAsync(t, "evt_1")
			f.stop(t)
			f.shell(t, "oncegate events mark-done evt_1 --reason 'found in the app'")
			const read = `oncegate events audit --csv 2>/dev/null; oncegate events show evt_1 --json | grep -o '"app_status":418'`
			want := f.shell(t, read)
			if !strings.Contains(want, "found in the app") {
				t.Fatalf("setup failed: the decision is missing:\n%s", want)
			}

			target := store(t)
			if name == "SQLite" {
				target = "sqlite:" + filepath.Join(t.TempDir(), "claims.db")
			}
			writeFile(t, f.file, f.configText(app.URL, settings+"store: {accept_risks: [acknowledged], url: '"+target+"'}"))
			f.shell(t, "oncegate store copy; oncegate store copy")
			if got := f.shell(t, read); got != want {
				t.Errorf("after the copy:\n%s\nbefore it:\n%s", got, want)
			}
		})
	}
}
