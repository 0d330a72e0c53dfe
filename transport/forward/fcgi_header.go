package forward

import (
	"bufio"
	"fmt"
	"math"
	"net/http"
)

// readCGIHeader is like readHeader for a CGI response, whose status is a header and whose
// end is marked by a FastCGI record.
func readCGIHeader(out *bufio.Reader) (*http.Response, error) {
	text, err := readBlock(out, math.MaxInt) // conn.Read enforces the size limit
	if err != nil {
		return nil, err
	}
	var line http.Response // the status line that PHP writes with cgi.rfc2616_headers
	maybeRedirect := false // a malformed line resembles a Location header
	h, err := parseLines(text, func(malformed string) error {
		var status http.Response
		switch {
		case readStatus(&status, malformed) == nil:
			if line.StatusCode != 0 && line.StatusCode != status.StatusCode {
				return errAmbiguous
			}
			line = status
		case resembles(malformed, "status"):
			return errStatus
		case resembles(malformed, "location"):
			maybeRedirect = true
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	resp := &http.Response{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: h}
	if resp.StatusCode, err = cgiStatus(h, line.StatusCode, maybeRedirect); err != nil {
		return nil, err
	}
	resp.Status = fmt.Sprintf("%03d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	resp.ContentLength, err = lengthOf(h)
	if err != nil { // conflicting values; ignore them all
		delete(h, "Content-Length")
		resp.ContentLength = -1
	}
	return resp, nil
}

// cgiStatus returns the status of a CGI response and removes its Status header. status is
// the code from a status line, or 0, and must agree with the header. The default is 302 if
// there is a Location header, and otherwise 200.
func cgiStatus(h http.Header, status int, maybeRedirect bool) (int, error) {
	for _, declared := range h["Status"] {
		n, ok := cgiDigits(declared)
		switch {
		case !ok:
			return 0, errStatus
		case status != 0 && n != status:
			return 0, errAmbiguous
		}
		status = n
	}
	delete(h, "Status")
	switch _, redirect := h["Location"]; {
	case status == http.StatusSwitchingProtocols:
		return 0, errSwitched
	case status >= 200:
		return status, nil
	case status != 0:
		return 0, errStatus
	case redirect:
		return http.StatusFound, nil
	case maybeRedirect:
		return 0, errStatus
	}
	return http.StatusOK, nil
}

// cgiDigits parses the three-digit code at the start of a Status header. Unlike in HTTP, the
// reason phrase may follow without a space.
func cgiDigits(declared string) (int, bool) {
	if len(declared) > 3 && '0' <= declared[3] && declared[3] <= '9' {
		return 0, false
	}
	return leadingStatus(declared[:min(3, len(declared))])
}
