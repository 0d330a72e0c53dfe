package witness_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"oncegate/delivery"
	"oncegate/internal/testenv"
	"oncegate/keyextract"
	"oncegate/witness"
)

func document(body string) *keyextract.Document {
	return keyextract.Parse(&delivery.Delivery{Method: "POST", Target: "/hook", Header: http.Header{}, Body: []byte(body)})
}

// compileRule compiles one rule in which the name id selects the JSON field /id.
func compileRule(t *testing.T, db *witness.Database, s witness.Spec, timeout time.Duration) *witness.Rules {
	t.Helper()
	s.With = map[string]keyextract.Selector{"id": {JSON: "/id"}}
	r, err := witness.Compile([]witness.Spec{s}, witness.Options{Database: db, Timeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r
}

func expectResult(t *testing.T, r *witness.Rules, body string, want witness.Result, cause error) error {
	t.Helper()
	got, err := r.Ask(context.Background(), document(body))
	// There must be an error if and only if the result is Unknown.
	if got != want || cause != nil && !errors.Is(err, cause) || (got == witness.Unknown) != (err != nil) {
		t.Errorf("%s: %s (%v), want %s (%v)", body, got, err, want, cause)
	}
	var typed *witness.Error
	if err != nil && !errors.As(err, &typed) {
		t.Errorf("the error has type %T, want *witness.Error", err)
	}
	return err
}

func open(t *testing.T, url string) *witness.Database {
	t.Helper()
	db, err := witness.OpenDatabase(witness.DatabaseSpec{URL: url})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	return db
}

func exec(t *testing.T, driver, dsn string, statements ...string) {
	t.Helper()
	db, err := sql.Open(driver, dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, s := range statements {
		if _, err := db.Exec(s); err != nil {
			t.Fatalf("%s: %v", s, err)
		}
	}
}

var table = []string{
	"CREATE TABLE payments (invoice VARCHAR(100), number BIGINT)",
	"INSERT INTO payments VALUES ('in_1', 9007199254740993), ('0', 0)",
}

// A fixture is a database that contains the payments table.
type fixture struct {
	name, url string
	sleep     string // a query that takes 30 s
	// sums are query endings that convert the count c.n to various column types.
	sums []string
}

func TestSQLite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.sqlite")
	exec(t, "sqlite", path, table...)
	testSQL(t, []fixture{
		{"sqlite", "sqlite://" + path, "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000000000) SELECT 1 FROM n WHERE i = 1000000000 AND :id = 'in_1'", []string{"n * 0.01 FROM c", "printf('%.2f', n) FROM c"}},
	})
}

func testSQL(t *testing.T, databases []fixture) {
	for _, p := range databases {
		t.Run(p.name, func(t *testing.T) {
			db := open(t, p.url)
			text := compileRule(t, db, witness.Spec{SQL: "SELECT 1 FROM payments WHERE invoice = :id"}, 30*time.Second)
			number := compileRule(t, db, witness.Spec{SQL: "SELECT 1 FROM payments WHERE number = :id;"}, 30*time.Second)
			twice := compileRule(t, db, witness.Spec{SQL: "SELECT 1 FROM payments WHERE invoice = :id -- :not\n OR invoice = ':no' OR :id = 'always'"}, 30*time.Second)
			count := compileRule(t, db, witness.Spec{SQL: "SELECT count(*) FROM payments WHERE invoice = :id"}, 30*time.Second)

			expectResult(t, text, `{"id":"in_1"}`, witness.Yes, nil)
			expectResult(t, text, `{"id":"in_2"}`, witness.No, nil)
			expectResult(t, text, `{"id":"x' OR '1'='1"}`, witness.No, nil)
			expectResult(t, text, `{"id":null}`, witness.Unknown, witness.ErrValue)
			expectResult(t, text, `{}`, witness.Unknown, witness.ErrValue)
			expectResult(t, number, `{"id":9007199254740993}`, witness.Yes, nil)
			expectResult(t, number, `{"id":9007199254740992}`, witness.No, nil)
			expectResult(t, twice, `{"id":"in_1"}`, witness.Yes, nil)
			expectResult(t, twice, `{"id":"always"}`, witness.Yes, nil)
			expectResult(t, twice, `{"id":"never"}`, witness.No, nil)
			expectResult(t, count, `{"id":"in_1"}`, witness.Yes, nil)
			expectResult(t, count, `{"id":"in_2"}`, witness.Unknown, witness.ErrEmptyRow)
			for _, sum := range p.sums {
				t.Run(sum, func(t *testing.T) {
					r := compileRule(t, db, witness.Spec{SQL: "WITH c AS (SELECT CAST(count(*) AS INTEGER) AS n FROM payments WHERE invoice = :id) SELECT " + sum}, 30*time.Second)
					expectResult(t, r, `{"id":"in_1"}`, witness.Yes, nil)
					expectResult(t, r, `{"id":"in_2"}`, witness.Unknown, witness.ErrEmptyRow)
				})
			}

			start := time.Now()
			slow := compileRule(t, db, witness.Spec{SQL: p.sleep}, 300*time.Millisecond)
			expectResult(t, slow, `{"id":"in_1"}`, witness.Unknown, nil)
			if took := time.Since(start); took > 5*time.Second {
				t.Errorf("the query took %v despite its timeout", took)
			}
			expectResult(t, text, `{"id":"in_1"}`, witness.Yes, nil)

			wrong := compileRule(t, db, witness.Spec{SQL: "SELECT 1 FROM nowhere WHERE x = :id"}, 30*time.Second)
			err := expectResult(t, wrong, `{"id":"customer-secret"}`, witness.Unknown, nil)
			var code *witness.SQLError
			if !errors.As(err, &code) || strings.Contains(err.Error(), "secret") {
				t.Errorf("unexpected error: %v", err)
			}
		})
	}
}

func TestDatabaseUnreachable(t *testing.T) {
	nowhere := "127.0.0.1:" + fmt.Sprint(testenv.Port(t))
	for _, url := range []string{
		"postgres://u:hidden@" + nowhere + "/db", "mysql://u:hidden@" + nowhere + "/db", "sqlite://" + filepath.Join(t.TempDir(), "none.sqlite"),
	} {
		r := compileRule(t, open(t, url), witness.Spec{SQL: "SELECT 1 FROM payments WHERE invoice = :id"}, time.Second)
		if err := expectResult(t, r, `{"id":"in_1"}`, witness.Unknown, nil); err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestOpenDatabase(t *testing.T) {
	for _, url := range []string{"", "oracle://x/y", "postgres://h:port/x", "sqlite://relative/path", "sqlite:", "mysql://%zz:hidden@h/x", "mysql://h/x?parseTime=hidden"} {
		if _, err := witness.OpenDatabase(witness.DatabaseSpec{URL: url, Password: "hidden"}); err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%q: %v", url, err)
		}
	}
}

func TestHTTP(t *testing.T) {
	var mu sync.Mutex // guards requested
	var requested []string
	take := func() []string {
		mu.Lock()
		defer mu.Unlock()
		taken := requested
		requested = nil
		return taken
	}
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		requested = append(requested, r.Method+" "+r.RequestURI)
		mu.Unlock()
		var status int
		if _, err := fmt.Sscanf(r.URL.Path, "/effects/s%d", &status); err == nil {
			if status == 302 {
				w.Header().Set("Location", "/effects/s200")
			}
			w.WriteHeader(status)
		}
		if strings.HasSuffix(r.URL.Path, "slow") {
			<-r.Context().Done()
		}
		fmt.Fprint(w, "yes")
	}))
	defer app.Close()
	r := compileRule(t, nil, witness.Spec{HTTP: app.URL + "/effects/{id}?of={id}"}, 30*time.Second)
	for id, want := range map[string]witness.Result{
		"s200": witness.Yes, "s201": witness.Yes, "s299": witness.Yes, "s404": witness.Unknown,
		"s302": witness.Unknown, "s401": witness.Unknown, "s410": witness.Unknown, "s500": witness.Unknown, "s503": witness.Unknown,
	} {
		var cause error
		if want == witness.Unknown {
			cause = witness.ErrResponse
		}
		expectResult(t, r, `{"id":"`+id+`"}`, want, cause)
	}
	if requested := take(); len(requested) != 9 {
		t.Errorf("got %d requests, want 9; redirects must not be followed", len(requested))
	}
	expectResult(t, r, `{"id":"a/../b?c#d e%2F{x}é"}`, witness.Yes, nil)
	want := "GET /effects/a%2F..%2Fb%3Fc%23d%20e%252F%7Bx%7D%C3%A9?of=a%2F..%2Fb%3Fc%23d+e%252F%7Bx%7D%C3%A9"
	if requested := take(); !slices.Equal(requested, []string{want}) {
		t.Errorf("requested %q\nwant      %q", requested, want)
	}
	expectResult(t, r, `{"id":".."}`, witness.Unknown, witness.ErrValue)
	expectResult(t, r, `{"id":"."}`, witness.Unknown, witness.ErrValue)
	expectResult(t, r, `{}`, witness.Unknown, witness.ErrValue)
	if requested := take(); len(requested) != 0 {
		t.Errorf("sent requests with invalid values: %q", requested)
	}
	hasty := compileRule(t, nil, witness.Spec{HTTP: app.URL + "/effects/{id}"}, 100*time.Millisecond)
	expectResult(t, hasty, `{"id":"slow"}`, witness.Unknown, witness.ErrTimeout)
}

func TestHTTPBodyMustStateTheResult(t *testing.T) {
	for response, want := range map[string]witness.Result{
		"200 OK\n\nyes":                   witness.Yes,
		"200 OK\n\n No\r\n":               witness.No,
		"200 OK\n\n":                      witness.Unknown,
		"200 OK\n\n<html>secret":          witness.Unknown,
		"200 OK\n\nnot found":             witness.Unknown,
		"200 OK\nContent-Length: 9\n\nno": witness.Unknown,
		"204 No Content\n\n":              witness.Unknown,
		"404 Not Found\n\n":               witness.Unknown,
	} {
		app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			fmt.Fprint(conn, "HTTP/1.1 ", response)
			conn.Close()
		}))
		rules := compileRule(t, nil, witness.Spec{HTTP: app.URL + "/{id}"}, 30*time.Second)
		got, err := rules.Ask(t.Context(), document(`{"id":"1"}`))
		if got != want || (err != nil) != (want == witness.Unknown) || strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("%q: got %v, %v; want %v", response, got, err, want)
		}
		app.Close()
	}
}

func TestHTTPUnreachable(t *testing.T) {
	away := compileRule(t, nil, witness.Spec{HTTP: fmt.Sprintf("http://127.0.0.1:%d/{id}", testenv.Port(t))}, 30*time.Second)
	if err := expectResult(t, away, `{"id":"customer-secret"}`, witness.Unknown, nil); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("unexpected error: %v", err)
	}
	var op *net.OpError
	if _, err := away.Ask(context.Background(), document(`{"id":"x"}`)); !errors.As(err, &op) {
		t.Errorf("the cause is lost: %v", err)
	}
}

func TestRules(t *testing.T) {
	paid := "invoice.paid"
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "no") }))
	defer app.Close()
	when := func(kind string) *keyextract.Condition {
		return &keyextract.Condition{JSON: "/type", In: []string{kind}}
	}
	id := map[string]keyextract.Selector{"id": {JSON: "/id"}}
	compile := func(specs ...witness.Spec) *witness.Rules {
		r, err := witness.Compile(specs, witness.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	requested := witness.Spec{When: when(paid), With: id, HTTP: app.URL + "/{id}"}
	expectResult(t, compile(requested), `{"id":"1","type":"invoice.paid"}`, witness.No, nil)
	expectResult(t, compile(requested), `{"id":"1","type":"other"}`, witness.Hold, nil)
	expectResult(t, compile(requested, witness.Spec{Otherwise: "retry"}), `{"id":"1","type":"other"}`, witness.Retry, nil)
	expectResult(t, compile(requested, witness.Spec{Otherwise: "hold"}), `{"id":"1","type":"other"}`, witness.Hold, nil)
	expectResult(t, compile(requested), `{"id":"1","type":"a","type":"b"}`, witness.Unknown, keyextract.ErrMalformed)
}

func TestCompileErrors(t *testing.T) {
	id := map[string]keyextract.Selector{"id": {JSON: "/id"}}
	db := open(t, "postgres://127.0.0.1:1/x")
	mdb := open(t, "mysql://127.0.0.1:1/x")
	for _, c := range []struct {
		name  string
		specs []witness.Spec
		db    *witness.Database
		want  string
	}{
		{"no rules", nil, nil, "witness has no rules"},
		{"no query", []witness.Spec{{With: id}}, nil, "exactly one of"},
		{"two queries", []witness.Spec{{With: id, SQL: "SELECT 1", HTTP: "http://x/{id}"}}, db, "exactly one of"},
		{"otherwise first", []witness.Spec{{Otherwise: "hold"}, {With: id, HTTP: "http://x/{id}"}}, nil, "last rule"},
		{"invalid otherwise", []witness.Spec{{Otherwise: "guess"}}, nil, "retry or hold"},
		{"a rule that hides others", []witness.Spec{{With: id, HTTP: "http://x/{id}"}, {Otherwise: "hold"}}, nil, "can never match"},
		{"no database", []witness.Spec{{With: id, SQL: "SELECT :id"}}, nil, "witness_db"},
		{"undefined name", []witness.Spec{{With: id, SQL: "SELECT :id, :other"}}, db, "witness[0].sql uses :other, which is not defined"},
		{"SQL rule lacks with", []witness.Spec{{SQL: "SELECT :id, :other"}}, db, "witness[0].with is missing: sql uses :id, :other;"},
		{"HTTP rule lacks with", []witness.Spec{{HTTP: "http://x/{id}"}}, nil, "witness[0].with is missing: http uses {id};"},
		{"constant query", []witness.Spec{{SQL: "SELECT 1"}}, db, "witness[0].sql uses no value"},
		{"not used", []witness.Spec{{With: id, SQL: "SELECT 1"}}, db, "does not use id"},
		{"no select", []witness.Spec{{With: id, SQL: "DELETE FROM x WHERE y = :id"}}, db, "SELECT"},
		{"two statements", []witness.Spec{{With: id, SQL: "SELECT :id; DROP TABLE x"}}, db, "SELECT"},
		{"PostgreSQL placeholder", []witness.Spec{{With: id, SQL: "SELECT :id WHERE $1"}}, db, ":name placeholders"},
		{"MySQL placeholder", []witness.Spec{{With: id, SQL: "SELECT :id WHERE ?"}}, mdb, ":name placeholders"},
		{"unterminated quote", []witness.Spec{{With: id, SQL: "SELECT :id WHERE 'x"}}, db, "unterminated"},
		{"a bad name", []witness.Spec{{With: map[string]keyextract.Selector{"Id": {JSON: "/id"}}, SQL: "SELECT 1"}}, db, "is not a valid name"},
		{"a bad selector", []witness.Spec{{With: map[string]keyextract.Selector{"id": {JSON: "id"}}, SQL: "SELECT :id"}}, db, "with"},
		{"a bad condition", []witness.Spec{{When: &keyextract.Condition{JSON: "/x"}, With: id, SQL: "SELECT :id"}}, db, "when"},
		{"another scheme", []witness.Spec{{With: id, HTTP: "ftp://x/{id}"}}, nil, "http"},
		{"placeholder as the host", []witness.Spec{{With: id, HTTP: "http://{id}/x"}}, nil, "path and query"},
		{"placeholder at the end of the host", []witness.Spec{{With: id, HTTP: "http://x{id}/y"}}, nil, "path and query"},
		{"placeholder as the port", []witness.Spec{{With: id, HTTP: "http://x:{id}/y"}}, nil, "http"},
		{"unterminated placeholder", []witness.Spec{{With: id, HTTP: "http://x/{id"}}, nil, "path and query"},
		{"a password in an address", []witness.Spec{{With: id, HTTP: "http://u:hidden@x/{id}"}}, nil, "password"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := witness.Compile(c.specs, witness.Options{Database: c.db})
			var errs witness.SpecErrors
			if !errors.As(err, &errs) || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hidden") {
				t.Errorf("unexpected error: %v", err)
			}
		})
	}
}
