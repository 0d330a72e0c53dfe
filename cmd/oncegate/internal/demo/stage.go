package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"oncegate/admin/api"
	"oncegate/cmd/oncegate/internal/demo/demoshop"
	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config"
)

// What the demo sends, and how long the shop works on one webhook.
const (
	demoEvents   = 100
	demoCopies   = 5
	demoParallel = 64
	demoWork     = 50 * time.Millisecond
	demoSecret   = "whsec_of_the_demo_alone_9x"
	demoPath     = "/stripe/webhook"
)

// A stage is what the demo runs: two shops, and oncegate before one of them.
type stage struct {
	bare, behind *shopServer
	stopServer   func() error // nil until the server has started
	route        *config.Route
	front        *url.URL // oncegate's webhook
	health       string
	admin, token string // the operators' address, and the file with their token
	config, log  string // files
	logFile      *os.File
}

// newStage starts everything in dir. With an error nothing is left running.
func newStage(ctx context.Context, dir, version string) (s *stage, err error) {
	s = &stage{config: filepath.Join(dir, "oncegate.yaml"), log: filepath.Join(dir, "oncegate.log")}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	if s.bare, err = openShop(); err != nil {
		return s, err
	}
	if s.behind, err = openShop(); err != nil {
		return s, err
	}
	if s.logFile, err = os.OpenFile(s.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600); err != nil {
		return s, err
	}
	s.stopServer, err = server.StartLocal(ctx, version, s.logFile, func(at server.Addresses) (*config.Config, error) {
		return s.configure(dir, at)
	})
	return s, err
}

// configure writes a configuration file for the given addresses and loads it.
// The commands that the demo suggests read the same file.
func (s *stage) configure(dir string, at server.Addresses) (*config.Config, error) {
	text := fmt.Sprintf(`version: 1
listen: %s
health: %s
admin: %s
state_dir: %q
upstream: http://%s
store_timeout: 10s
drain_timeout: 5s
record: unsettled
routes:
  stripe:
    path: %s
    provider: stripe
    secrets: %s
    tags: {order: {json: /id}}
`, at.Public, at.Health, at.Admin, dir, s.behind.url.Host, demoPath, demoSecret)
	if err := os.WriteFile(s.config, []byte(text), 0o600); err != nil {
		return nil, err
	}
	c, err := config.Load(config.Options{Path: s.config})
	if err != nil {
		return nil, err
	}
	s.route = c.Routes[0]
	s.front = &url.URL{Scheme: "http", Host: at.Public, Path: demoPath}
	s.health, s.admin, s.token = at.Health, at.Admin, filepath.Join(dir, api.TokenFile)
	return c, nil
}

// close stops what was started, oncegate before the shop behind it.
func (s *stage) close() (err error) {
	if s.stopServer != nil {
		err = s.stopServer()
	}
	for _, shop := range []*shopServer{s.bare, s.behind} {
		if shop != nil {
			err = errors.Join(err, shop.close())
		}
	}
	if s.logFile != nil {
		err = errors.Join(err, s.logFile.Close())
	}
	return err
}

// A shopServer is a shop on a port of its own.
type shopServer struct {
	*demoshop.Shop
	url    *url.URL // of its webhook
	server *http.Server
	wg     sync.WaitGroup
	err    error // of Serve; to be read after wg
}

func openShop() (*shopServer, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &shopServer{Shop: demoshop.New(demoSecret, demoWork)}
	s.url = &url.URL{Scheme: "http", Host: l.Addr().String(), Path: demoPath}
	s.server = &http.Server{Handler: s.Shop, ReadHeaderTimeout: 10 * time.Second}
	s.wg.Go(func() { s.err = s.server.Serve(l) })
	return s, nil
}

func (s *shopServer) close() error {
	err := s.server.Close()
	s.wg.Wait()
	if !errors.Is(s.err, http.ErrServerClosed) {
		err = errors.Join(err, s.err)
	}
	return err
}
