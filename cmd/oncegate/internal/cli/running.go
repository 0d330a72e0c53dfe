package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"oncegate/config/configfile"
	"oncegate/internal/untrusted"
)

// A server that was started without --config may get its configuration from flags and variables
// that other commands do not have. It therefore offers them on a Unix socket in its state
// directory. A file would put secrets on disk, and would outlive the server.
const (
	sourcesSockets = "serve*.sock" // servers that overlap during a deploy each have their own
	sourcesTimeout = 5 * time.Second
	maxSources     = 4 << 20 // bytes
)

// sources are the inputs of a running server's configuration. The paths are absolute or empty.
type sources struct {
	Path, EnvFile           string
	PathFound, EnvFileFound bool
	Env                     []string
	Flags                   configfile.Flags
}

// sourcesOf returns the sources that o uses after configfile.Find.
func sourcesOf(o configfile.Options) sources {
	s := sources{EnvFile: existingPath(o.EnvFile), EnvFileFound: o.EnvFileFound, Env: o.Env, Flags: o.Flags}
	if len(o.Flags.Routes) == 0 {
		s.Path = existingPath(cmp.Or(o.Path, configfile.DefaultPath))
		s.PathFound = o.Path == ""
	}
	return s
}

// existingPath returns the absolute path of a file, or "" if there is no such file.
func existingPath(name string) string {
	if _, err := os.Stat(name); err != nil {
		return ""
	}
	path, _ := filepath.Abs(name) // Stat has shown that the working directory exists
	return path
}

// offer sends s to the commands that this user runs, until stop is called.
func (s sources) offer(stateDir string) (stop func(), err error) {
	path := filepath.Join(stateDir, "serve.sock")
	for n := 2; ; n++ {
		conn, err := net.DialTimeout("unix", path, sourcesTimeout)
		if err != nil {
			break
		}
		conn.Close()
		path = filepath.Join(stateDir, fmt.Sprintf("serve%d.sock", n))
	}
	_ = os.Remove(path) // left by a killed server; Listen reports any problem
	listener, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil {
				time.Sleep(100 * time.Millisecond) // probably out of file descriptors
				continue
			}
			if conn.SetDeadline(time.Now().Add(sourcesTimeout)) == nil {
				_ = json.NewEncoder(conn).Encode(s) // the command has gone
			}
			conn.Close()
		}
	})
	return func() {
		listener.Close()
		serving.Wait()
	}, nil
}

// withRunning completes o with the sources of the server that is running in its state directory.
// It returns o unchanged if there is no such server, or if o has another configuration file.
func withRunning(o configfile.Options) configfile.Options {
	stateDir, err := configfile.StateDir(o)
	if err != nil {
		return o
	}
	// A compromised service must not choose the files that root's commands read and write.
	if dir, err := os.Stat(stateDir); err != nil || untrusted.OwnedByOther(dir) {
		return o
	}
	var conn net.Conn
	sockets, _ := fs.Glob(os.DirFS(stateDir), sourcesSockets) // the pattern is valid
	for _, name := range slices.Backward(sockets) {
		if conn, err = net.DialTimeout("unix", filepath.Join(stateDir, name), sourcesTimeout); err == nil {
			break
		}
	}
	if conn == nil {
		return o
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(sourcesTimeout)); err != nil {
		return o
	}
	var running sources
	if err := json.NewDecoder(io.LimitReader(conn, maxSources)).Decode(&running); err != nil {
		return o
	}
	if own := sourcesOf(o).Path; own != "" && own != running.Path {
		return o
	}
	o.Path = running.Path
	o.PathFound = running.PathFound
	if o.EnvFile == "" {
		o.EnvFile = running.EnvFile
		o.EnvFileFound = running.EnvFileFound
	}
	o.Env = slices.Concat(running.Env, o.Env)
	o.Flags.Routes = running.Flags.Routes
	o.Flags.Listen = cmp.Or(o.Flags.Listen, running.Flags.Listen)
	o.Flags.Upstream = cmp.Or(o.Flags.Upstream, running.Flags.Upstream)
	o.Flags.Mode = cmp.Or(o.Flags.Mode, running.Flags.Mode)
	return o
}
