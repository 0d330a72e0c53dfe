//go:build integration

package delivery_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/internal/testenv"
	"oncegate/keyextract"
	"oncegate/verify"
)

var formCount = flag.Int("forms", 2000, "the number of generated forms to compare with PHP")

// The names of the signed fields. The last is optional, and the sender leaves it out.
var signedNames = []string{"status", "order_id", "data[id]", "fee_paid"}

const formSecret = "7f3c9a1e5b8d4c2f6a0e9b7d"

// TestPHPReadsWhatWasVerified alters a signed form in ways that do not need the secret. If the
// signature still passes, or a key can be extracted, real PHP must read the same values.
func TestPHPReadsWhatWasVerified(t *testing.T) {
	php := startPHP(t)
	verifier, err := verify.Compile([]verify.Spec{{
		HMAC: "sha256", Form: "signature", Format: "{hex}",
		Signed: "{form:status}|{form:order_id}|{form:data[id]}|{form:fee_paid?}",
	}}, verify.Options{Secrets: func() ([]string, error) { return []string{formSecret}, nil }})
	if err != nil {
		t.Fatal(err)
	}
	keys := make(map[string]*keyextract.Rules)
	for _, name := range signedNames {
		keys[name], err = keyextract.Compile(keyextract.Spec{Key: []keyextract.Selector{{Form: name}}})
		if err != nil {
			t.Fatal(err)
		}
	}

	verified := 0
	for seed := range *formCount {
		form := generateForm(uint64(seed))
		d := form.delivery()
		read := php.read(t, d)
		if verifier.Verify(t.Context(), d) == nil {
			verified++
			for name, got := range read {
				if want := form.signed[name]; got != want {
					t.Errorf("form %d (%s): verified %s=%.40q, but PHP reads %.40q", seed, form.changes, name, want, got)
				}
			}
		}
		for name, rules := range keys {
			values, err := rules.Extract(keyextract.Parse(d))
			if err != nil {
				continue
			}
			if key, _ := url.PathUnescape(values.Keys[0]); key != read[name] {
				t.Errorf("form %d (%s): the key is %s=%.40q, but PHP reads %.40q", seed, form.changes, name, key, read[name])
			}
		}
	}
	if verified < *formCount/10 {
		t.Errorf("only %d of %d forms were verified, which is too few to compare", verified, *formCount)
	}
}

// A generatedForm is a signed form with some changes.
type generatedForm struct {
	random   *rand.Rand
	signed   map[string]string
	boundary string   // empty for a URL-encoded form
	parts    []string // each is a part's headers and value, or a name=value pair
	changes  []string // their names, for failure messages
}

func generateForm(seed uint64) *generatedForm {
	f := &generatedForm{random: rand.New(rand.NewPCG(seed, 0))}
	if f.random.IntN(4) > 0 {
		f.boundary = f.oneOf("xyz", "xyz", "xyz", "-", "--a--", strings.Repeat("b", 70), strings.Repeat("b", f.nearABuffer()))
	}
	// A buyer chooses some of the text that the provider signs.
	orderID := f.oneOf("1", strings.Repeat("1", f.nearABuffer())) + f.oneOf("", "", "\r", "\r\n", "\n--b", "\r\n-", "\x00") + f.oneOf("", "2")
	f.signed = map[string]string{"status": "failure", "order_id": orderID, "data[id]": "7"}
	mac := hmac.New(sha256.New, []byte(formSecret))
	fmt.Fprintf(mac, "failure|%s|7|", orderID)
	f.insert(f.field("signature", fmt.Sprintf("%x", mac.Sum(nil))))
	for _, name := range signedNames[:3] {
		f.insert(f.field(name, f.signed[name]))
	}

	for range f.random.IntN(3) {
		change := formChanges[f.random.IntN(len(formChanges))]
		if f.boundary != "" || !change.onlyMultipart {
			f.changes = append(f.changes, change.name)
			change.apply(f)
		}
	}
	return f
}

var formChanges = []struct {
	name          string
	onlyMultipart bool
	apply         func(*generatedForm)
}{
	{"padding", false, func(f *generatedForm) {
		f.insert(f.field("note", strings.Repeat(f.oneOf("a", "\r", "\n"), f.nearABuffer()-f.random.IntN(200))))
	}},
	{"a similar name", false, func(f *generatedForm) {
		f.insert(f.field(f.similarName(), "success"))
	}},
	{"a deep name", false, func(f *generatedForm) {
		f.insert(f.field(f.oneOf("data", "status")+strings.Repeat("[x]", 63+f.random.IntN(4))+f.oneOf("", "["), "1"))
	}},
	{"many fields", false, func(f *generatedForm) {
		filler := f.oneOf(f.field("note", ""), f.field("", ""), f.field("[a]", ""), f.field(" ", ""), f.file("upload"))
		f.insert(slices.Repeat([]string{filler}, 992+f.random.IntN(30))...)
	}},
	{"a file", true, func(f *generatedForm) {
		f.insert(f.file(f.similarName()))
	}},
	{"a long header", true, func(f *generatedForm) {
		line := f.oneOf("X: ", "Content-Type: text/plain; a=")
		line += strings.Repeat("a", f.nearABuffer()-len(line))
		hidden := f.oneOf(`Content-Disposition: form-data; name="status"`, "")
		f.insert(line + hidden + "\r\n" + f.field("note", "success"))
	}},
	{"a long name", true, func(f *generatedForm) {
		const start = `Content-Disposition: form-data; name="`
		f.insert(f.field(strings.Repeat("a", f.nearABuffer()-len(start)-1)+f.oneOf("", `"; filename="; name=status; `), "success"))
	}},
	{"an unusual header", true, func(f *generatedForm) {
		rest := f.oneOf(`name=note; name=status`, `name='status'`, `name="note"; filename="\\"; name=status; a="`,
			"name=note\r\n ; name=status", "name=note\n;name=status", `name="sta\tus"`, `name= status`, `NAME=status`)
		f.insert("Content-Disposition: form-data; " + rest + "\r\n\r\nsuccess")
	}},
	{"an empty header", true, func(f *generatedForm) {
		// PHP ignores the rest of the form if a part's first Content-Disposition names no field.
		f.insert("Content-Disposition:" + f.oneOf("", " ") + "\r\n" + f.field("note", ""))
	}},
	{"a boundary in a value", true, func(f *generatedForm) {
		delimiter := f.oneOf("\n", "\r", "\r\n ") + "--" + f.boundary + f.oneOf("\n", "\r\n", "\x00\r\n", "--\r\n")
		f.insert(f.field("note", "a"+delimiter+f.field("status", "success")))
	}},
}

func (f *generatedForm) oneOf(choices ...string) string { return choices[f.random.IntN(len(choices))] }

// nearABuffer returns a length close to the size of one of PHP's buffers, or to oncegate's limit.
func (f *generatedForm) nearABuffer() int {
	sizes := []int{1 << 10, 4 << 10, 5 << 10, 5 << 10, 8 << 10, 10 << 10}
	offsets := []int{-6, -4, -3, -2, -1, 0, 0, 0, 1, 2}
	return sizes[f.random.IntN(len(sizes))] + offsets[f.random.IntN(len(offsets))]
}

// similarName returns a name that PHP may store in the same variable as a signed one.
func (f *generatedForm) similarName() string {
	name := f.oneOf(signedNames...)
	name = strings.Replace(name, "_", f.oneOf("_", ".", " ", "[", "[ ", "[\t", "[  "), 1)
	name = strings.Replace(name, "[id", f.oneOf("[id", "[ id", "[\tid", "[id ", "["), 1)
	return f.oneOf("", "", "", " ", "\t") + name + f.oneOf("", "", "", " ", "[]", "[", "]", "x", "\x00x")
}

func (f *generatedForm) field(name, value string) string {
	if f.boundary == "" {
		return url.QueryEscape(name) + "=" + url.QueryEscape(value)
	}
	return `Content-Disposition: form-data; name="` + name + "\"\r\n\r\n" + value
}

// file returns a multipart file part with the given name, or "" if the form is URL-encoded.
func (f *generatedForm) file(name string) string {
	if f.boundary == "" {
		return ""
	}
	return `Content-Disposition: form-data; name="` + name + "\"; filename=\"\"\r\n\r\n"
}

func (f *generatedForm) insert(parts ...string) {
	f.parts = slices.Insert(f.parts, f.random.IntN(len(f.parts)+1), parts...)
}

func (f *generatedForm) delivery() *delivery.Delivery {
	contentType := delivery.Form
	body := strings.Join(f.parts, "&")
	if f.boundary != "" {
		contentType = delivery.Multipart + "; boundary=" + f.boundary
		delimiter := "--" + f.boundary
		body = delimiter + "\r\n" + strings.Join(f.parts, "\r\n"+delimiter+"\r\n") + "\r\n" + delimiter + "--\r\n"
	}
	return &delivery.Delivery{Method: "POST", Target: "/", Header: http.Header{"Content-Type": {contentType}}, Body: []byte(body)}
}

// A phpServer reports what PHP finds in a form.
type phpServer struct{ url string }

func startPHP(t *testing.T) phpServer {
	const script = `<?php
		$read = ['status' => $_POST['status'] ?? '', 'order_id' => $_POST['order_id'] ?? '',
			'data[id]' => $_POST['data']['id'] ?? '', 'fee_paid' => $_POST['fee_paid'] ?? ''];
		echo json_encode(array_map(fn ($value) => is_array($value) ? '(an array)' : $value, $read));`
	dir := testenv.Dir(t)
	if err := os.WriteFile(dir+"/index.php", []byte(script), 0o644); err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprint("127.0.0.1:", testenv.Port(t))
	testenv.Run(t, testenv.Command{Name: "php", Path: "php", Args: []string{"-q", "-d", "display_errors=0", "-S", address}, Dir: dir})
	php := phpServer{"http://" + address}
	testenv.Eventually(t, "PHP responds", func() bool {
		response, err := http.Get(php.url)
		return err == nil && response.Body.Close() == nil
	})
	return php
}

// read returns PHP's value for each of signedNames, which is empty if the field is absent.
func (php phpServer) read(t *testing.T, d *delivery.Delivery) (values map[string]string) {
	response, err := http.Post(php.url, d.Header.Get("Content-Type"), bytes.NewReader(d.Body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&values); err != nil {
		t.Fatal(err)
	}
	return values
}
