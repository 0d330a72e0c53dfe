//go:build integration

package forward_test

import (
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/transport/forward"
)

func TestFastCGISpool(t *testing.T) {
	root, fpm := startPHP(t, 2)
	gone := errors.New("the client is gone")
	t.Run("a truncated body never reaches PHP", func(t *testing.T) {
		cl := php(t, fpm.Socket, root, forward.Options{})
		for _, length := range []int64{1000, -1} {
			req := httptest.NewRequest("POST", "/hook?do=echo", io.MultiReader(strings.NewReader(`{"id":1}`), failingReader{gone}))
			req.ContentLength = length
			_, err := stream(cl, req)
			wantUnsent(t, length, err, forward.ErrRequestBody)
		}
	})
	t.Run("a truncated body on disk never reaches PHP", func(t *testing.T) { testTruncatedSpooledBody(t, fpm, root, gone) })
	for name, size := range map[string]int{"memory is full": 100 << 10, "too large for memory": 3 << 20} {
		for _, chunked := range []bool{false, true} {
			t.Run(fmt.Sprintf("spools to disk: %s, chunked=%v", name, chunked), func(t *testing.T) { testSpooledBody(t, fpm, root, size, chunked) })
		}
	}
	t.Run("the app responds without reading the body", func(t *testing.T) { testResponseBeforeBodyIsRead(t, fpm, root) })
	for _, c := range []struct {
		name     string
		size     int
		maxBytes int64
		free     uint64
		dir      string
		budget   int64
		want     error
	}{
		{name: "body exceeds the disk limit", size: 3 << 20, maxBytes: 2 << 20, want: forward.ErrTooLarge},
		{name: "no disk and memory is full", size: 100 << 10, want: forward.ErrNoCapacity},
		{name: "no disk and body is too large for memory", size: 2 << 20, budget: 4 << 20, want: forward.ErrTooLarge},
		{name: "too little free disk space", size: 2 << 20, maxBytes: 4 << 20, free: 1 << 62, want: forward.ErrDisk},
		{name: "directory cannot be created", size: 2 << 20, maxBytes: 4 << 20, dir: "/dev/null/x", want: forward.ErrDisk},
	} {
		t.Run("rejected: "+c.name, func(t *testing.T) {
			disk, dir := newDisk(t, c.maxBytes, c.free)
			if c.dir != "" {
				disk.Limit(c.dir, c.maxBytes, c.free)
			}
			cl := php(t, fpm.Socket, root, forward.Options{Memory: &budget{left: c.budget}, Disk: disk})
			for _, length := range []int64{int64(c.size), -1} {
				req := httptest.NewRequest("POST", "/hook?do=echo", strings.NewReader(strings.Repeat("b", c.size)))
				req.ContentLength = length
				_, err := stream(cl, req)
				wantUnsent(t, length, err, c.want)
				if n := disk.Reserved(); n != 0 {
					t.Errorf("length %d: %d bytes are still reserved, want 0", length, n)
				}
			}
			if names, err := os.ReadDir(dir); err != nil || len(names) > 0 {
				t.Errorf("leftover files: %v, %v", names, err)
			}
		})
	}
}

func testTruncatedSpooledBody(t *testing.T, fpm *testenv.PHPFPMServer, root string, gone error) {
	disk, _ := newDisk(t, 4<<20, 0)
	cl := php(t, fpm.Socket, root, forward.Options{Disk: disk})
	for _, length := range []int64{3 << 20, -1} {
		req := httptest.NewRequest("POST", "/hook?do=echo", io.MultiReader(strings.NewReader(strings.Repeat("b", 2<<20)), failingReader{gone}))
		req.ContentLength = length
		_, err := stream(cl, req)
		wantUnsent(t, length, err, forward.ErrRequestBody)
		if n := disk.Reserved(); n != 0 {
			t.Errorf("length %d: %d bytes are still reserved, want 0", length, n)
		}
	}
}

func testSpooledBody(t *testing.T, fpm *testenv.PHPFPMServer, root string, size int, chunked bool) {
	budget := &budget{left: 20 << 10}
	disk, dir := newDisk(t, 4<<20, 0)
	cl := php(t, fpm.Socket, root, forward.Options{Memory: budget, Disk: disk})
	for range 3 {
		body := strings.Repeat("0123456789abcde\n", size/16)
		req := httptest.NewRequest("POST", "/hook?do=echo", &watchedReader{Reader: strings.NewReader(body), at: func() {
			if names, err := os.ReadDir(dir); err != nil || len(names) > 0 {
				t.Errorf("files are visible during the upload: %v, %v", names, err)
			}
		}})
		req.ContentLength = int64(size)
		if chunked {
			req.ContentLength = -1
		}
		resp, err := stream(cl, req)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != body {
			t.Errorf("the %d echoed bytes differ from the %d that were sent", len(got), size)
		}
		if got, want := resp.Header.Get("X-Length"), strconv.Itoa(size); got != want {
			t.Errorf("length in PHP = %q, want %q", got, want)
		}
	}
	if budget.left != 20<<10 || disk.Reserved() != 0 {
		t.Errorf("capacity leaked: %d bytes of memory are free, %d bytes of disk are reserved", budget.left, disk.Reserved())
	}
}

func testResponseBeforeBodyIsRead(t *testing.T, fpm *testenv.PHPFPMServer, root string) {
	disk, _ := newDisk(t, 4<<20, 0)
	cl := php(t, fpm.Socket, root, forward.Options{Disk: disk})
	req := httptest.NewRequest("POST", "/hook?do=unread", strings.NewReader(strings.Repeat("b", 3<<20)))
	resp, err := stream(cl, req)
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(resp.Body)
	if err != nil || string(got) != "unread" {
		t.Errorf("got %q, %v", got, err)
	}
	cl.Close()
	if disk.Reserved() != 0 {
		t.Errorf("%d bytes are still reserved", disk.Reserved())
	}
}

func newDisk(t *testing.T, maxBytes int64, free uint64) (d *forward.Disk, dir string) {
	d, dir = new(forward.Disk), t.TempDir()
	d.Limit(dir, maxBytes, free)
	return d, dir
}

// A watchedReader calls a function before each read.
type watchedReader struct {
	io.Reader
	at func()
}

func (r *watchedReader) Read(p []byte) (int, error) {
	r.at()
	return r.Reader.Read(p)
}

type failingReader struct{ error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.error }

type budget struct{ left int64 }

func (b *budget) Reserve(n int64) bool {
	if n > b.left {
		return false
	}
	b.left -= n
	return true
}

func (b *budget) Release(n int64) { b.left += n }

// wantUnsent checks that a request of the given length failed with want before it reached the app.
func wantUnsent(t *testing.T, length int64, err, want error) {
	t.Helper()
	known, ok := errors.AsType[*forward.Error](err)
	if !ok {
		t.Fatalf("length %d: error = %v, want a *forward.Error", length, err)
	}
	if known.Sent() {
		t.Errorf("length %d: the request counts as sent after %v", length, err)
	}
	if !errors.Is(err, want) {
		t.Errorf("length %d: error = %v, want %v", length, err, want)
	}
}
