//go:build integration

package routing

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// Each case checks that real PHP finds the field in a malformed form, and that Guard rejects
// the form.
func TestGuardRejectsMalformedFormsThatPHPAccepts(t *testing.T) {
	const mixed, disposition, rest = "multipart/form-data; boundary=xyz", "Content-Disposition: form-data; ", "\r\n\r\n/acme/v1/hook\r\n--xyz--\r\n"
	const head, line = "--xyz\r\n" + disposition, 5120 // PHP splits longer lines
	php := phpForms(t)
	for name, c := range map[string]struct{ contentType, body string }{
		"another boundary first":      {"multipart/form-data; xboundary=xyz; boundary=other", head + `name="rest_route"` + rest},
		"a boundary in lower case":    {`multipart/form-data; Boundary=other; x="boundary=xyz;"`, head + `name="rest_route"` + rest},
		"a name on a line of its own": {mixed, head + "\r\n" + `name="rest_route"` + rest},
		"a name on two lines":         {mixed, head + "name=\"rest_\r\nroute\"" + rest},
		"a name that is folded":       {mixed, head + "name=\"rest\r\n route\"" + rest},
		"a name after a form feed":    {mixed, head + "name=\"a\"\r\n\f;name=rest_route;:" + rest},
		"a name with NUL":             {mixed, head + "name=\"rest_\x00x\r\nroute\"" + rest},
		"a quote that does not end":   {mixed, head + `name="rest_route` + rest},
		"a name that hides another":   {mixed, head + `x="name='"; name="rest.route"; y="'"` + rest},
		"NUL for an empty line":       {mixed, head + "name=\"rest_route\"\r\n\x00" + rest[2:]},
		"inside an overlong line":     {mixed, "--xyz\r\nX: " + strings.Repeat("a", line-3) + disposition + `name="rest_route"` + rest},
		"after an overlong line":      {mixed, strings.Repeat("a", line) + head + "\r\nname=rest_route" + rest},
		"after the closing delimiter": {mixed, "--xyz--\r\n" + head + "\r\nname=rest_route" + rest},
		"half a boundary at the end":  {mixed, head + "name=rest_route\r\n\r\n/acme/v1/hook\r\n--xy"},
	} {
		if got := php(c.contentType, c.body); got != "/acme/v1/hook" {
			t.Errorf("%s: PHP reads %q", name, got)
		}
		for way, read := range chunked {
			if _, err := guard("/", c.contentType, c.body, read); !errors.Is(err, ErrForm) {
				t.Errorf("%s, %s: bypasses the route (%v)", name, way, err)
			}
		}
	}
}

// phpForms starts PHP. The returned function posts a form and returns PHP's value for
// rest_route.
func phpForms(t *testing.T) func(contentType, body string) string {
	dir, addr := testenv.Dir(t), fmt.Sprint("127.0.0.1:", testenv.Port(t))
	if err := os.WriteFile(dir+"/index.php", []byte(`<?= $_POST['rest_route'] ?? '';`), 0o644); err != nil {
		t.Fatal(err)
	}
	testenv.Run(t, testenv.Command{Name: "php", Path: "php", Args: []string{"-S", addr}, Dir: dir})
	return func(contentType, body string) string {
		var field []byte
		testenv.Eventually(t, "PHP responds", func() bool {
			resp, err := http.Post("http://"+addr, contentType, strings.NewReader(body))
			if err == nil {
				defer resp.Body.Close()
				field, err = io.ReadAll(resp.Body)
			}
			return err == nil
		})
		return string(field)
	}
}
