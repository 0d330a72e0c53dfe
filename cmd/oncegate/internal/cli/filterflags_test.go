package cli

import "testing"

func TestFiltersIgnoreSurroundingSpace(t *testing.T) {
	var f filterText
	if err := f.Set(" evt_1\r"); err != nil || f != "evt_1" {
		t.Errorf("got %q and error %v, want evt_1", f, err)
	}
	if f.Set(" ") == nil {
		t.Error("a blank filter was accepted, and would select every event")
	}
}
