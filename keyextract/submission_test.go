package keyextract

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"oncegate/delivery"
)

func submitted(contentType, body string, edits ...func(*delivery.Delivery)) *delivery.Delivery {
	d := &delivery.Delivery{
		Method: "POST", Host: "shop.example", Target: "/pay", Body: []byte(body),
		Header: http.Header{"Content-Type": {contentType}, "Cookie": {"sid=ann"}},
	}
	for _, edit := range edits {
		edit(d)
	}
	return d
}

func submissionKey(t *testing.T, fields Fields, d *delivery.Delivery) string {
	t.Helper()
	rules, err := Compile(Spec{Key: []Selector{{Digest: DigestSubmission, Submission: &Submission{&Selector{Cookie: "sid"}, fields}}}})
	if err != nil {
		t.Fatal(err)
	}
	values, err := rules.Extract(Parse(d))
	if err != nil {
		t.Fatal(err)
	}
	return values.Keys[0]
}

func uploaded(boundary, token, file, content string) *delivery.Delivery {
	part := "--" + boundary + "\r\nContent-Disposition: form-data; name="
	return submitted(multipart+"; boundary="+boundary,
		part+"\"t\"\r\n\r\n"+token+"\r\n"+part+`"cv"; filename="`+file+"\"\r\n\r\n"+content+"\r\n--"+boundary+"--\r\n")
}

func TestSubmission(t *testing.T) {
	form := func(body string) *delivery.Delivery { return submitted(urlEncoded, body) }
	object := func(body string) *delivery.Delivery { return submitted("application/json", body) }
	edited := func(edit func(*delivery.Delivery)) *delivery.Delivery { return submitted(urlEncoded, "a=1", edit) }
	with := func(name, value string) *delivery.Delivery {
		return edited(func(d *delivery.Delivery) { d.Header.Set(name, value) })
	}
	all, except, only := Fields{}, Fields{Except: []string{"t"}}, Fields{Only: []string{"cart"}}
	many := strings.Repeat("x=1&", maxFields)
	for name, c := range map[string]struct {
		fields Fields
		a, b   *delivery.Delivery
		same   bool
	}{
		"another value":            {all, form("a=1"), form("a=2"), false},
		"another caller":           {all, form("a=1"), with("Cookie", "sid=bob"), false},
		"unrelated cookie":         {all, form("a=1"), with("Cookie", "_ga=2; sid=ann"), true},
		"validation-only request":  {all, form("a=1"), with("Precognition", "true"), false},
		"another query":            {all, form("a=1"), edited(func(d *delivery.Delivery) { d.Target += "?x" }), false},
		"another tenant":           {all, form("a=1"), edited(func(d *delivery.Delivery) { d.Host = "b.shop.example" }), false},
		"another method":           {all, form("a=1"), edited(func(d *delivery.Delivery) { d.Method = "PUT" }), false},
		"another boundary":         {all, uploaded("AA", "1", "a", "x"), uploaded("BB", "1", "a", "x"), true},
		"WebKit boundaries":        {all, uploaded("----WebKitFormBoundaryAA", "1", "a", "x"), uploaded("----WebKitFormBoundaryBB", "1", "a", "x"), true},
		"Firefox boundaries":       {all, uploaded("----geckoformboundary0a", "1", "a", "x"), uploaded("----geckoformboundary0b", "1", "a", "x"), true},
		"another file":             {all, uploaded("AA", "1", "a", "x"), uploaded("AA", "1", "a", "y"), false},
		"another file name":        {all, uploaded("AA", "1", "a", "x"), uploaded("AA", "1", "b", "x"), false},
		"excluded field":           {except, form("t=1&a=1"), form("a=1&t%5Bx%5D=2"), true},
		"excluded multipart field": {except, uploaded("AA", "1", "a", "x"), uploaded("BB", "2", "a", "x"), true},
		"excluded JSON member":     {except, object(`{"t":1,"a":[1]}`), object(`{"t":2,"a":[1]}`), true},
		"similar field name":       {except, form("t=1&tt=1"), form("t=1&tt=2"), false},
		"deeper in JSON":           {except, object(`{"a":{"t":1}}`), object(`{"a":{"t":2}}`), false},
		"shifted field boundary":   {except, form("a=bc"), form("ab=c"), false},
		"over the field limit":     {except, form(many + "a=1"), form(many + "a=2"), false},
		"after the object":         {except, object(`{}1`), object(`{}2`), false},
		"one cart":                 {only, form("cart=1&a=1"), form("cart=1&a=2"), true},
		"another cart":             {only, form("cart[id]=1"), form("cart[id]=2"), false},
		"no cart":                  {only, form("cart=&a=1"), form("cart=&a=2"), false},
		"method override":          {only, form("cart=1"), form("cart=1&_method=DELETE"), false},
	} {
		if same := submissionKey(t, c.fields, c.a) == submissionKey(t, c.fields, c.b); same != c.same {
			t.Errorf("%s: same key = %t, want %t", name, same, c.same)
		}
	}
}

func TestCookie(t *testing.T) {
	for _, c := range []struct{ name, line, want string }{
		{"s_id", "a=1; s_id=x=; xs_id=2", "x="},
		{"s_id", `s_id=; s_id=""; s_idx=1`, ""},
		{"s_id", "s.id=bob; s_id=ann", "s.id=bob;s_id=ann"},
		{"s_id", "s_id=; s_id=ann", "s_id=;s_id=ann"},
		{"wordpress_logged_in_*", "wordpress_test=1; wordpress_logged_in_5c=ann", "ann"},
	} {
		if got := readCookie(http.Header{"Cookie": {c.line}}, c.name); got != c.want {
			t.Errorf("%s in %s: %q, want %q", c.name, c.line, got, c.want)
		}
	}
}

// FuzzSubmission checks that every form body yields an event key, and that two visitors who
// submit the same body get different keys.
func FuzzSubmission(f *testing.F) {
	f.Add(urlEncoded, []byte("t=1&&=&a[=2"))
	f.Add("application/json", []byte(`{"t":1,"":{}}`))
	f.Add(multipart+"; boundary=AA", uploaded("AA", "1", "a", "x").Body)
	f.Fuzz(func(t *testing.T, contentType string, body []byte) {
		ann := submitted(contentType, string(body))
		bob := submitted(contentType, string(body), func(d *delivery.Delivery) { d.Header.Set("Cookie", "sid=bob") })
		for _, fields := range []Fields{{}, {Except: []string{"t[x]"}}, {Only: []string{"t[]"}}} {
			if submissionKey(t, fields, ann) == submissionKey(t, fields, bob) || !bytes.Equal(ann.Body, body) {
				t.Error("two callers share a key, or the body was changed")
			}
		}
	})
}
