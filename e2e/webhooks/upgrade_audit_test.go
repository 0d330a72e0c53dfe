package webhooks

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestUpgradeShowsNoSkipAsADecision lets this version retry events while the app is down, and skip one
// that has changed. It checks what this version and the earlier one make of the audit log.
func TestUpgradeShowsNoSkipAsADecision(t *testing.T) {
	t.Parallel()
	stores := []string{"SQLite"}
	var old *harness.Binary
	if *upgradeFrom != "" {
		stores = append(stores, "PostgreSQL", "MariaDB", "Redis")
		old = earlierBinary(t)
	}
	for _, store := range stores {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			h := newHandover(t, store)
			h.retryWithASkip(t)
			h.checkSkipIsAudited(t)
			if old == nil {
				return
			}
			h.gate.Stop(t)
			h.serve(t, old)
			h.checkSkipIsNoDecision(t)
			h.checkUnsentIsCounted(t)
			h.gate.Stop(t)
			h.serve(t, &binary)
			h.checkSkipIsAudited(t)
		})
	}
}

func (h *handover) adminToken(t *testing.T) string {
	t.Helper()
	token, err := os.ReadFile(filepath.Join(h.config.StateDir, "admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(token))
}

// retryWithASkip retries heldEvent, which cannot be sent, and failedEvent, which changes after it is selected.
func (h *handover) retryWithASkip(t *testing.T) {
	h.serve(t, &binary)
	type ref struct {
		Scope   string `json:"scope"`
		Digest  string `json:"digest"`
		Version string `json:"version"`
	}
	var selected []ref
	for _, e := range []harness.Event{heldEvent, failedEvent} {
		harness.Deliver(t, h.gate, e)
		var shown struct{ Event ref }
		if err := json.Unmarshal(h.run(t, "events show --json "+e.ID), &shown); err != nil {
			t.Fatal(err)
		}
		selected = append(selected, shown.Event)
	}
	harness.Deliver(t, h.gate, failedEvent)
	h.gate.Stop(t)
	h.config.Upstream = fmt.Sprint("http://127.0.0.1:", testenv.Port(t)) // nothing listens there
	h.serve(t, &binary)

	body, err := json.Marshal(map[string]any{"action": "retry", "reason": "repaired", "events": selected})
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, h.gate.Admin+"/v1/decisions", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+h.adminToken(t))
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("the retry received the status %d, want 200", resp.StatusCode)
	}
}

// auditedTotals returns the totals of the newest entry in the audit log, or nil if the version has none.
func (h *handover) auditedTotals(t *testing.T) map[string]int {
	t.Helper()
	var log struct {
		Decisions []struct{ Totals map[string]int }
	}
	if err := json.Unmarshal(h.gate.AdminGet(t, h.adminToken(t), "/v1/decisions"), &log); err != nil {
		t.Fatal(err)
	}
	return log.Decisions[0].Totals
}

func (h *handover) checkSkipIsAudited(t *testing.T) {
	t.Helper()
	h.wantAuditedKeys(t, "bulk-retry ", "skipped "+failedEvent.ID, "retry "+heldEvent.ID)
	if got := h.auditedTotals(t); got["failed"] != 0 || got["unsent"] != 1 || got["skipped"] != 1 {
		t.Errorf("the API has the totals %v, want 1 unsent and 1 skipped", got)
	}

	rows, err := csv.NewReader(bytes.NewReader(h.run(t, "events audit --csv"))).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	cell := func(row int, column string) string { return rows[row][slices.Index(rows[0], column)] }
	got := []string{cell(1, "failed"), cell(1, "not_sent"), cell(1, "unsent"), cell(2, "key"), cell(2, "result")}
	if want := []string{"0", "0", "1", failedEvent.ID, "changed"}; !slices.Equal(got, want) {
		t.Errorf("the CSV has %q, want %q:\n%q", got, want, rows)
	}

	table, err := exec.Command(h.program, "events", "audit", "--config", h.gate.File).CombinedOutput()
	words := strings.Join(strings.Fields(string(table)), " ")
	for _, want := range []string{"skipped stripe " + failedEvent.ID + " changed", "1 of 2 could not be sent, 1 skipped"} {
		if err != nil || !strings.Contains(words, want) {
			t.Errorf("events audit returned %v, and lacks %q:\n%s", err, want, table)
		}
	}
}

// wantAuditedKeys checks the action and key of each entry in the audit log, newest first.
func (h *handover) wantAuditedKeys(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, e := range h.decisions(t) {
		got = append(got, e.Action+" "+e.Key)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the audit log has %q, want %q", got, want)
	}
}

func (h *handover) checkSkipIsNoDecision(t *testing.T) {
	for _, e := range h.decisions(t) {
		if e.Key == failedEvent.ID || e.Action == "skipped" {
			t.Errorf("the audit log lists the skipped event among the decisions: %+v", e)
		}
	}
	type entry struct{ Kind, Result string }
	var shown struct {
		Event    struct{ Deliveries, Decisions int }
		Timeline []entry
	}
	if err := json.Unmarshal(h.run(t, "events show --json "+failedEvent.ID), &shown); err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(shown.Timeline, func(e entry) bool { return e.Result == "skipped" }) {
		t.Errorf("the timeline %+v lacks the skip", shown.Timeline)
	}
	if slices.ContainsFunc(shown.Timeline, func(e entry) bool { return e.Kind == "decision" }) {
		t.Errorf("the timeline %+v has a decision", shown.Timeline)
	}
	if e := shown.Event; e.Deliveries != 2 || e.Decisions != 0 {
		t.Errorf("the event has %+v, want 2 deliveries and no decision", e)
	}
}

func (h *handover) checkUnsentIsCounted(t *testing.T) {
	totals := h.auditedTotals(t)
	if totals != nil && totals["failed"]+totals["unsent"]+totals["skipped"] != totals["selected"] {
		t.Errorf("the totals %v do not account for every event", totals)
	}
}
