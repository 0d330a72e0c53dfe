package configfile

import (
	"testing"
)

func TestOneOffContainerNeedsNoKeyFiles(t *testing.T) {
	o := Options{Flags: Flags{Routes: []string{"stripe=/stripe/webhook"}}, Env: []string{
		"ONCEGATE_UPSTREAM=http://127.0.0.1:1", "ONCEGATE_NAMESPACE=shop", "ONCEGATE_STATE_DIR=/nowhere",
		"STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only", "ONCEGATE_AGENT_KEY_FILE=/nowhere/key", "ONCEGATE_NOTIFY=file:/nowhere/channel",
	}}
	if _, err := Load(o); err == nil {
		t.Error("Load accepted the missing files")
	}
	if _, err := Load(o, WithoutSecrets); err != nil {
		t.Errorf("without secrets: %v", err)
	}
}
