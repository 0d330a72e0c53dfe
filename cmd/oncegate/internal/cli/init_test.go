package cli

import (
	"strings"
	"testing"
	"testing/synctest"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/install/setup"
)

func TestURLsOnStandardInput(t *testing.T) {
	const store, channel = "postgres://a:hunter2@db/a", "https://chat.example/hunter2"
	for name, c := range map[string]struct {
		flags, want setup.Options
		stdin, err  string
	}{
		"store":           {flags: setup.Options{Store: "-"}, stdin: store + "\n", want: setup.Options{Store: store}},
		"from Windows":    {flags: setup.Options{Store: "-"}, stdin: "\ufeff " + store + " \r\n\r\n", want: setup.Options{Store: store}},
		"both":            {flags: setup.Options{Store: "-", Notify: "-"}, stdin: store + "\n" + channel, want: setup.Options{Store: store, Notify: channel}},
		"two channels":    {flags: setup.Options{Notify: "-"}, stdin: channel + "\r\n" + channel, want: setup.Options{Notify: channel + "\n" + channel}},
		"no input":        {flags: setup.Options{Store: "-"}, err: "needs the URL"},
		"not a URL":       {flags: setup.Options{Store: "-"}, stdin: "laravel", err: "needs the URL"},
		"two stores":      {flags: setup.Options{Store: "-"}, stdin: store + "\n" + store, err: "needs one URL"},
		"no channel":      {flags: setup.Options{Store: "-", Notify: "-"}, stdin: store, err: "--notify - needs"},
		"URL as argument": {flags: setup.Options{Store: store}, err: "other users can read"},
	} {
		f := &initFlags{Options: c.flags}
		err := (&program{stdin: strings.NewReader(c.stdin)}).readURLs(f)
		switch {
		case c.err == "" && (err != nil || f.Store != c.want.Store || f.Notify != c.want.Notify):
			t.Errorf("%s: got %q, %q and the error %v; want %q and %q", name, f.Store, f.Notify, err, c.want.Store, c.want.Notify)
		case c.err != "" && (err == nil || !strings.Contains(err.Error(), c.err) || strings.Contains(err.Error(), "hunter2")):
			t.Errorf("%s: got the error %v, want %q and no secret", name, err, c.err)
		}
	}
}

func TestReplicaThatTheStoreLacksIsAStranger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newUndoFixture(t)
		c := &config.Config{Namespace: "default", Store: config.Store{Kind: "sqlite", Path: configfile.DefaultStorePath(f.system)}}
		if id := f.runReplica(); isStranger(t.Context(), c, id) {
			t.Error("a replica that uses the store is a stranger")
		}
		if !isStranger(t.Context(), c, "unknown") {
			t.Error("a replica that the store lacks is no stranger")
		}
		if c.Store.Path += ".new"; !isStranger(t.Context(), c, "unknown") {
			t.Error("a replica is no stranger although the store does not exist yet")
		}
	})
}
