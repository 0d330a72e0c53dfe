package laravel6

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var binary harness.Binary

func TestMain(m *testing.M) { os.Exit(binary.Run(m, testenv.Main)) }

func TestOnPHP7(t *testing.T) { testWithoutAgent(t) }

// PHP 8 can load the agent, which must then check Laravel's version.
func TestOnPHP8(t *testing.T) {
	libraries, err := exec.Command("php", "-r", "echo get_include_path();").Output()
	if err != nil {
		t.Fatal(err)
	}
	// scripts/with-laravel puts PHP 7 first. Without it, the machine's own PHP 8 runs.
	_, path, _ := strings.Cut(os.Getenv("PATH"), string(filepath.ListSeparator))
	t.Setenv("PATH", path)
	testWithoutAgent(t, "include_path="+string(libraries))
}

// testWithoutAgent checks that the agent refuses the app, and that oncegate still stops duplicates.
func testWithoutAgent(t *testing.T, ini ...string) {
	dir := testenv.Dir(t)
	if err := os.CopyFS(dir+"/php", os.DirFS("../../php")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+"/key", []byte(strings.Repeat("k", 32)), 0o644); err != nil {
		t.Fatal(err)
	}
	ini = append(ini, "auto_prepend_file="+dir+"/php/agent.php", "oncegate.key_file="+dir+"/key")
	shop := harness.NewShop(t, harness.ShopOptions{Overlay: "testdata/overlay", INI: ini})
	sender := harness.NewSender()
	defer sender.Close()
	paymentsFromThreeCopies := func(url string) int {
		before := shop.Payments(t)
		copies := slices.Repeat([]harness.Event{harness.NewEvent(1)}, 3)
		sender.SendAll(t.Context(), url+harness.WebhookPath, copies, 1)
		return shop.Payments(t) - before
	}

	if got := paymentsFromThreeCopies(shop.URL); got != 3 {
		t.Errorf("the app alone saved %d payments, want 3", got)
	}

	plain := binary.Serve(t, harness.Config{Upstream: shop.URL, Routes: harness.StripeRoute})
	if got := paymentsFromThreeCopies(plain.URL); got != 1 {
		t.Errorf("without the agent, the app saved %d payments, want 1", got)
	}

	tracked := binary.Serve(t, harness.Config{
		Upstream: shop.URL,
		Top:      "agent_key_file: " + dir + "/key\n",
		Routes:   harness.StripeRoute + "    agent: track\n",
	})
	if got := paymentsFromThreeCopies(tracked.URL); got != 0 {
		t.Errorf("with the agent, the app saved %d payments, want the agent to refuse it", got)
	}
	testenv.Eventually(t, "status names the versions that the agent needs", func() bool {
		out, _ := exec.Command(binary.Path(t), "status", "--config", tracked.File).CombinedOutput() // a failing route makes status exit 1
		return strings.Contains(string(out), "Laravel 8.17")
	})
}
