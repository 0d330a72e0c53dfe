package cli

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"oncegate/admin"
)

// A search of a million events takes minutes, but a lookup in a hung store should fail soon.
func TestOnlySearchesOfTheWholeStoreGetTheLongTimeLimit(t *testing.T) {
	p := &program{stdout: io.Discard, stderr: io.Discard, systemDir: t.TempDir()}
	installSite(t, p.systemDir, "shop.example")
	wantLimit := func(command string, f *adminFlags, want time.Duration) {
		t.Helper()
		began := time.Now()
		err := p.withAdmin(t.Context(), f, func(ctx context.Context, _ adminAPI) error {
			if deadline, _ := ctx.Deadline(); deadline.Before(began.Add(want)) || deadline.After(time.Now().Add(want)) {
				t.Errorf("%s: got a limit of %v, want %v", command, deadline.Sub(began), want)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for filter, want := range map[admin.Query]time.Duration{
		{Text: "4471"}:   10 * time.Minute,
		{Status: "done"}: 10 * time.Minute,
		{Status: "held"}: 30 * time.Second,
	} {
		list := &listFlags{filter: filterFlags{query: filter}, limit: 1}
		if err := p.listEvents(t.Context(), list); err != nil {
			t.Fatal(err)
		}
		wantLimit("list "+filter.Text+filter.Status, &list.adminFlags, want)

		erase := &decideFlags{filter: filterFlags{query: filter}, reason: "test"}
		if err := p.decide(t.Context(), admin.ActionErase, erase, nil); !errors.Is(err, errNotFound) {
			t.Fatalf("erase: got error %v, want no matching events", err)
		}
		wantLimit("erase "+filter.Text+filter.Status, &erase.adminFlags, want)
	}
}
