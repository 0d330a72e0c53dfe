package httpserver

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/internal/testenv"
)

func echoSpelling(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	io.WriteString(w, string(Spelling(r)))
}

// spelledRequests can follow each other on one connection.
var spelledRequests = []struct{ request, want string }{
	{"GET / HTTP/1.1\r\nhost: h\r\nX-GitHub-Event: a\r\nAccept: a\r\n\r\n", "host X-GitHub-Event"},
	{"GET / HTTP/1.1\r\nHost: h\r\nX-Github-Event: a\r\n\r\n", ""},
	{"GET / HTTP/1.1\nHost: h\nx-folded: a\n x-value: b\n\n", "x-folded"},
	{"POST / HTTP/1.1\r\nHost: h\r\ncontent-length: 11\r\n\r\nx-body: a\r\n", "content-length"},
	{"\r\nGET / HTTP/1.1\r\nHost: h\r\nX-A: 1\r\nx-a: 2\r\nx-b: 1\r\nX-B: 2\r\n\r\n", "x-b"},
	{"GET / HTTP/1.1\r\nHost: h\r\n" + strings.Repeat("X", 600) + ": a\r\n\r\n", strings.Repeat("X", 600)},
	{"POST / HTTP/1.1\r\nHost: h\r\ntransfer-encoding: chunked\r\n\r\n6\r\nx-b: a\r\n0\r\n\r\n", "transfer-encoding"},
}

func TestSpellingBelongsToOneRequest(t *testing.T) {
	c := testenv.Dial(t, newFixture(t, echoSpelling).addr)
	for _, step := range spelledRequests {
		io.WriteString(c, step.request)
		wantResponses(t, c, step.want)
	}
}

func TestPipelinedRequestsKeepTheirSpelling(t *testing.T) {
	c := testenv.Dial(t, newFixture(t, echoSpelling).addr)
	var all strings.Builder
	for _, step := range spelledRequests {
		all.WriteString(step.request)
	}
	io.WriteString(c, all.String())
	for _, step := range spelledRequests {
		wantResponses(t, c, step.want)
	}
}

// If the names piled up, the connection would need shared memory, and be closed.
func TestSpellingIsForgottenAfterTheResponse(t *testing.T) {
	c := testenv.Dial(t, newFixture(t, echoSpelling).addr)
	name := strings.Repeat("x", freeHeaderMemory/8)
	for range 16 {
		fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: h\r\n%s: a\r\n\r\n", name)
		if response, _ := c.ReadResponse(t); response.Close {
			t.Fatal("the server closed the connection")
		}
	}
}

func TestRecordedNamesCountAsHeaderMemory(t *testing.T) {
	long := strings.Repeat("x", 1000)
	for name, end := range map[string]string{"unfinished headers": "", "a request that waits": "\r\n"} {
		memory := func(line string) int64 { return new(scanner).scan([]byte("GET / HTTP/1.1\r\n" + line + "\r\n" + end)) }
		if more := memory(long+": a") - memory("a: "+long); more < 999 {
			t.Errorf("%s: a long name costs %d bytes more than a long value, want at least 999", name, more)
		}
	}
}

func TestCanonicalNamesNeedNoAllocation(t *testing.T) {
	s := new(scanner)
	request := []byte("POST / HTTP/1.1\r\nHost: h\r\nStripe-Signature: a\r\nX-A-Name-That-Is-Longer-Than-Most-Other-Names: a\r\n\r\n")
	if n := testing.AllocsPerRun(100, func() { s.scan(request) }); n != 0 {
		t.Errorf("scanning a request allocates %v times, want 0", n)
	}
}

// FuzzSpelling checks that the scanner gives each request that net/http accepts its own names,
// however the data is divided.
func FuzzSpelling(f *testing.F) {
	for _, step := range spelledRequests {
		f.Add(spelledRequests[0].request+step.request+spelledRequests[2].request, uint8(6))
	}
	f.Fuzz(func(t *testing.T, data string, size uint8) {
		s := new(scanner)
		for piece := range slices.Chunk([]byte(data), int(size)+1) {
			s.scan(piece)
		}
		for request := int64(1); request != s.faulty.Load(); request++ {
			data = strings.TrimLeft(data, "\r\n")
			rest := strings.NewReader(data)
			in := bufio.NewReader(rest)
			r, err := http.ReadRequest(in)
			if err != nil || hasNameWithSpace(r.Header) {
				return
			}
			header := data[:len(data)-rest.Len()-in.Buffered()]
			if got, want := s.spellings.of(request), spellingIn(header); got != want {
				t.Fatalf("request %d has the spelling %q, want %q", request, got, want)
			}
			s.spellings.finish(request)
			if _, err := io.Copy(io.Discard, r.Body); err != nil || ambiguousFraming(r) {
				return
			}
			data = data[len(data)-rest.Len()-in.Buffered():]
		}
	})
}

// hasNameWithSpace reports whether the server rejects headers that [http.ReadRequest] accepts.
func hasNameWithSpace(h http.Header) bool {
	for name := range h {
		if strings.Contains(name, " ") {
			return true
		}
	}
	return false
}

// spellingIn returns the spelling in the text of a request's first line and headers.
func spellingIn(header string) delivery.Spelling {
	var names []string
	for _, line := range strings.Split(header, "\n")[1:] {
		name, _, isField := strings.Cut(line, ":")
		if isField && line[0] != ' ' && line[0] != '\t' {
			names = append(names, name)
		}
	}
	return delivery.SpellingOf(strings.Join(names, " "))
}
