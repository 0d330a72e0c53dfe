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
	t.Run("B53 of half a body PHP sees nothing, since it would take that for all", func(t *testing.T) {
		cl := php(t, fpm.Socket, root, forward.Options{})
		for _, length := range []int64{1000, -1} {
			req := httptest.NewRequest("POST", "/hook?do=echo", io.MultiReader(strings.NewReader(`{"id":1}`), failingReader{gone}))
			req.ContentLength = length
			_, err := stream(cl, req)
			var known *forward.Error
			if !errors.As(err, &known) || known.Sent() || !errors.Is(err, forward.ErrRequestBody) {
				t.Errorf("of %d bytes: got %v; sent: %v", length, err, known != nil && known.Sent())
			}
		}
	})
	t.Run("B53 N82 nor of half a one that went to disk", func(t *testing.T) { testTruncatedSpooledBody(t, fpm, root, gone) })
	for name, size := range map[string]int{"no room in memory": 100 << 10, "too large for memory": 3 << 20} {
		for _, chunked := range []bool{false, true} {
			t.Run(fmt.Sprintf("N82 %s: by way of the disk; chunked: %v", name, chunked), func(t *testing.T) { testSpooledBody(t, fpm, root, size, chunked) })
		}
	}
	t.Run("N82 an answer that comes before the body was taken", func(t *testing.T) { testResponseThatComesBeforeBodyWasTaken(t, fpm, root) })
	for _, c := range []struct {
		name     string
		size     int
		maxBytes int64
		free     uint64
		dir      string
		room     int64
		want     error
	}{
		{name: "more than all of it", size: 3 << 20, maxBytes: 2 << 20, want: forward.ErrTooLarge},
		{name: "none, and memory is full", size: 100 << 10, want: forward.ErrNoCapacity},
		{name: "none, and memory is too small", size: 2 << 20, room: 4 << 20, want: forward.ErrTooLarge},
		{name: "little is left of the disk", size: 2 << 20, maxBytes: 4 << 20, free: 1 << 62, want: forward.ErrDisk},
		{name: "its folder can't be made", size: 2 << 20, maxBytes: 4 << 20, dir: "/dev/null/x", want: forward.ErrDisk},
	} {
		t.Run("N82 no place: "+c.name, func(t *testing.T) {
			disk, dir := newDisk(t, c.maxBytes, c.free)
			if c.dir != "" {
				disk.Limit(c.dir, c.maxBytes, c.free)
			}
			cl := php(t, fpm.Socket, root, forward.Options{Memory: &room{left: c.room}, Disk: disk})
			for _, length := range []int64{int64(c.size), -1} {
				req := httptest.NewRequest("POST", "/hook?do=echo", strings.NewReader(strings.Repeat("b", c.size)))
				req.ContentLength = length
				_, err := stream(cl, req)
				var known *forward.Error
				if !errors.As(err, &known) || known.Sent() || !errors.Is(err, c.want) || disk.Reserved() != 0 {
					t.Errorf("of %d bytes: got %v; %d bytes are held", length, err, disk.Reserved())
				}
			}
			if names, err := os.ReadDir(dir); err != nil || len(names) > 0 {
				t.Errorf("left: %v, %v", names, err)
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
		var known *forward.Error
		if !errors.As(err, &known) || known.Sent() || !errors.Is(err, forward.ErrRequestBody) || disk.Reserved() != 0 {
			t.Errorf("of %d bytes: got %v; %d bytes are held", length, err, disk.Reserved())
		}
	}
}

func testSpooledBody(t *testing.T, fpm *testenv.PHPFPMServer, root string, size int, chunked bool) {
	room := &room{left: 20 << 10}
	disk, dir := newDisk(t, 4<<20, 0)
	cl := php(t, fpm.Socket, root, forward.Options{Memory: room, Disk: disk})
	for range 3 {
		body := strings.Repeat("0123456789abcde\n", size/16)
		req := httptest.NewRequest("POST", "/hook?do=echo", &watchedReader{Reader: strings.NewReader(body), at: func() {
			if names, err := os.ReadDir(dir); err != nil || len(names) > 0 {
				t.Errorf("while it comes: %v, %v", names, err)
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
		if err != nil || string(got) != body || resp.Header.Get("X-Length") != strconv.Itoa(size) {
			t.Errorf("PHP got %d bytes of %d, %v", len(got), size, err)
		}
	}
	if room.left != 20<<10 || disk.Reserved() != 0 {
		t.Errorf("%d bytes of the room are left, %d of the disk are held", room.left, disk.Reserved())
	}
}

func testResponseThatComesBeforeBodyWasTaken(t *testing.T, fpm *testenv.PHPFPMServer, root string) {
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
		t.Errorf("%d bytes are held", disk.Reserved())
	}
}

func newDisk(t *testing.T, maxBytes int64, free uint64) (d *forward.Disk, dir string) {
	d, dir = new(forward.Disk), t.TempDir()
	d.Limit(dir, maxBytes, free)
	return d, dir
}

// A watchedReader is read with a look each time.
type watchedReader struct {
	io.Reader
	at func()
}

func (l *watchedReader) Read(p []byte) (int, error) {
	l.at()
	return l.Reader.Read(p)
}

type failingReader struct{ error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.error }

type room struct{ left int64 }

func (r *room) Reserve(n int64) bool {
	if n > r.left {
		return false
	}
	r.left -= n
	return true
}

func (r *room) Release(n int64) { r.left += n }
