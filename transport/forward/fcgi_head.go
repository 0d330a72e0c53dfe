package forward

import (
	"bufio"
	"fmt"
	"math"
	"net/http"
)

// readCGIHead reads header lines as readHead does. The status is among them, and
// no line says where the answer ends: the records do.
func readCGIHead(out *bufio.Reader) (*http.Response, error) {
	text, err := readBlock(out, math.MaxInt) // the connection has its limit
	if err != nil {
		return nil, err
	}
	var line http.Response // a status line, as PHP's cgi.rfc2616_headers writes it
	doubtful := false      // whether this is a redirect by itself
	h, err := parseLines(text, func(odd string) error {
		var status http.Response
		switch {
		case readStatus(&status, odd) == nil:
			if line.StatusCode != 0 && line.StatusCode != status.StatusCode {
				return errAmbiguous
			}
			line = status
		case reads(odd, "status"):
			return errStatus
		case reads(odd, "location"):
			doubtful = true
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	resp := &http.Response{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: h}
	if resp.StatusCode, err = cgiStatus(h, line.StatusCode, doubtful); err != nil {
		return nil, err
	}
	resp.Status = fmt.Sprintf("%03d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	resp.ContentLength, err = lengthOf(h)
	if err != nil { // two, of which one would have to be chosen
		delete(h, "Content-Length")
		resp.ContentLength = -1
	}
	return resp, nil
}

// cgiStatus takes the status out of a CGI head: from Status, or from a status
// line, which must not contradict each other. A head without either is a
// redirect if it says where to, and else is fine.
func cgiStatus(h http.Header, status int, doubtful bool) (int, error) {
	for _, stated := range h["Status"] {
		n, ok := cgiDigits(stated)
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
	case doubtful:
		return 0, errStatus
	}
	return http.StatusOK, nil
}

// cgiDigits reads the three digits that a Status begins with. Unlike HTTP's they
// may have their reason right behind them, but no further digit.
func cgiDigits(stated string) (int, bool) {
	if len(stated) > 3 && '0' <= stated[3] && stated[3] <= '9' {
		return 0, false
	}
	return leadingStatus(stated[:min(3, len(stated))])
}
