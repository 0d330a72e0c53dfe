package testenv

import (
	"fmt"
	"net/http"
	"os"
	"testing"
)

// A RegistryServer is a running docker-registry, which sends a webhook for each push.
type RegistryServer struct {
	*Process
	// URL is the base URL of the registry's API. DebugURL serves its counters as JSON.
	URL, DebugURL string
}

// Registry starts a docker-registry for one test. endpoint is the YAML mapping, on one line,
// that configures its webhook.
func Registry(t testing.TB, endpoint string) *RegistryServer {
	t.Helper()
	path, err := program("docker-registry", "docker-registry")
	if err != nil {
		t.Fatalf("testenv: %v", err)
	}
	dir, port, debugPort := Dir(t), Port(t), Port(t)
	config := fmt.Sprintf(`version: 0.1
storage: {inmemory: {}}
http: {addr: "127.0.0.1:%d", debug: {addr: "127.0.0.1:%d"}}
notifications: {endpoints: [%s]}
`, port, debugPort, endpoint)
	file := dir + "/config.yml"
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatalf("testenv: %v", err)
	}
	if err := Own(file); err != nil {
		t.Fatalf("testenv: %v", err)
	}
	r := &RegistryServer{URL: fmt.Sprintf("http://127.0.0.1:%d", port), DebugURL: fmt.Sprintf("http://127.0.0.1:%d/debug/vars", debugPort)}
	r.Process = Run(t, Command{
		Name: "docker-registry", Path: path, Args: []string{"serve", file}, Dir: dir, Env: []string{}, Unprivileged: true,
		Ready: func() error {
			resp, err := http.Get(r.URL + "/v2/")
			if err != nil {
				return err
			}
			return resp.Body.Close()
		},
	})
	return r
}
