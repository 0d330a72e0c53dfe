//go:build linux

package cli

import (
	"os"
	"testing"
)

// On a server, other users could read the login link in the browser's arguments.
func TestBrowserStartsOnlyOnADesktop(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	for variable, want := range map[string]string{
		"TERM=xterm": "", "DISPLAY=:0": "xdg-open", "WAYLAND_DISPLAY=wayland-0": "xdg-open", "BROWSER=firefox": "firefox",
	} {
		p := &program{env: []string{variable}, stdout: terminal}
		if got := p.browser(); got != want {
			t.Errorf("with %s: got the browser %q, want %q", variable, got, want)
		}
	}
}
