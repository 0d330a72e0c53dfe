package display_test

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/admin/display"
)

func notesOf(action admin.Action, step admin.Step) (text string) {
	for _, note := range display.PlanNotes(&admin.Plan{Action: action, Steps: []admin.Step{step}}) {
		text += note.Text + "\n"
	}
	return text
}

func TestErasingAHeldEventSaysThatADeliveryNeedsARetry(t *testing.T) {
	got := notesOf(admin.ActionErase, admin.Step{LosesRequest: true, Later: admin.LaterRejected})
	if !strings.Contains(got, "retry it, and have its sender deliver it again") || strings.Contains(got, "Only a delivery") {
		t.Errorf("got %q, want a retry before the delivery", got)
	}
}

func TestErasingADoneEventDoesNotPromiseItsResponse(t *testing.T) {
	got := notesOf(admin.ActionErase, admin.Step{Later: admin.LaterReplayed})
	if !strings.Contains(got, "without the erased body") || strings.Contains(got, "receive the stored response") {
		t.Errorf("got %q, want an acknowledgement without the body", got)
	}
}
