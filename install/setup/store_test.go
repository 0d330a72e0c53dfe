package setup

import (
	"os"
	"strings"
	"testing"
)

const (
	appDatabase = stripeVariable + "=whsec_of_these_tests_only\n" +
		"DB_CONNECTION=pgsql\nDB_HOST=db.example\nDB_DATABASE=shop\nDB_USERNAME=shop\nDB_PASSWORD='hunter2 @#'\n"
	appStore   = "postgres://shop:hunter2%20%40%23@db.example:5432/shop"
	otherStore = "redis://:hunter2@db.example/0"
)

// newStoreFixture returns a site whose store is the app's database.
func newStoreFixture(t *testing.T) fixture {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/.env", appDatabase)
	f.apply(t, "current", Options{Store: AppDatabase})
	return f
}

func wantStore(t *testing.T, p *Plan, want string) {
	t.Helper()
	if p.Config.Store.URL != want {
		t.Errorf("the store is %q, want %q", p.Config.Store.URL, want)
	}
}

func TestStoreIsSavedAsASecret(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/.env", appDatabase)
	p, output := f.plan(t, "current", Options{Store: AppDatabase})
	wantStore(t, p, appStore)
	wantTexts(t, output, "+store: file:DIR/etc/store.secret", "+LoadCredential=store.secret:")
	if strings.Contains(output, "hunter2") {
		t.Errorf("the password is printed:\n%s", output)
	}
}

func TestAppCannotMoveTheStore(t *testing.T) {
	f := newStoreFixture(t)
	f.edit(t, "current/.env", "db.example", "other.example")
	p := f.apply(t, "current", Options{})
	wantStore(t, p, appStore)
	if p.configIsEdited() {
		t.Error("the configuration counts as edited")
	}
	_, output := f.plan(t, "current", Options{Store: AppDatabase}) // a deployment may repeat its first command
	wantTexts(t, output, "now names the database postgres://other.example:5432/shop", "--store -")
}

func TestStoreGetsTheAppsNewPasswordOnRequest(t *testing.T) {
	f := newStoreFixture(t)
	f.edit(t, "current/.env", "hunter2", "hunter3")
	p := f.apply(t, "current", Options{Store: AppDatabase})
	wantStore(t, p, strings.Replace(appStore, "hunter2", "hunter3", 1))
	if p.ReplacesStore {
		t.Error("a new password counts as another store")
	}
	if !f.apply(t, "current", Options{Store: otherStore}).ReplacesStore {
		t.Error("another server does not count as another store")
	}
}

func TestOnlyANewPasswordIsReportedAsOne(t *testing.T) {
	for variables, want := range map[string]bool{
		"":                    false,
		"DB_PASSWORD=hunter3": true,
		"DB_PASSWORD=hunter3\nDB_USERNAME=another":   false,
		"DB_PASSWORD=hunter3\nDB_HOST=other.example": false,
	} {
		f := newStoreFixture(t)
		f.write(t, "current/.env", appDatabase+variables)
		p, _ := f.plan(t, "current", Options{})
		if got := p.CheckPassword() != nil; got != want {
			t.Errorf("with %q, init finds another password = %t, want %t", variables, got, want)
		}
		status := f.problems(t, p)
		if got := strings.Contains(status, "oncegate init --site shop.example --store laravel --apply"); got != want || strings.Contains(status, "hunter") {
			t.Errorf("with %q, got %s, want advice = %t and no password", variables, status, want)
		}
	}
}

func TestAppCannotUseRootsRightsThroughTheStore(t *testing.T) {
	for variable, want := range map[string]string{
		"DB_URL=postgres://a:hunter2@db.example/shop?sslmode=require":      "+store: file:",
		"DB_URL=postgres://a:hunter2@db.example/shop?passfile=/etc/shadow": "has options",
		"DB_URL=postgres://a:hunter2@db.example/shop?host=/run/postgresql": "has options",
		"DB_URL=mysql://a:hunter2@db.example/shop?ssl-ca=/etc/shadow":      "has options",
		"DB_URL=mysql://a:hunter2@db.example/shop?allowAllFiles=true":      "has options",
		"DB_HOST=/run/postgresql":                                "not reached by a host name",
		"DB_CONNECTION=mysql\nDB_SOCKET=/run/mysqld/mysqld.sock": "not reached by a host name",
		"DB_CONNECTION=mysql\nMYSQL_ATTR_SSL_CA=/etc/shadow":     "MYSQL_ATTR_SSL_CA",
		"DB_PASSWORD=":            "has no password",
		"DB_CONNECTION=sqlite":    "cannot share SQLite",
		"DB_URL=file:/etc/shadow": "cannot use the app's database",
	} {
		t.Run(variable, func(t *testing.T) {
			f := newFixture(t, mainSite+"}")
			f.write(t, "current/.env", appDatabase+variable)
			_, output := f.plan(t, "current", Options{Store: AppDatabase})
			wantTexts(t, output, want)
			if strings.Contains(output, "hunter2") {
				t.Errorf("the password is printed:\n%s", output)
			}
		})
	}
}

func TestInvalidStoreIsRefusedWithoutItsPassword(t *testing.T) {
	for url, want := range map[string]string{"sqlite:///tmp/a": "cannot share SQLite", "ftp://a:hunter2@b": "postgres://", "mysql://a:hunter2/@b/c": "--store"} {
		_, output := newFixture(t, mainSite+"}").plan(t, "current", Options{Store: url})
		if !strings.Contains(output, want) || strings.Contains(output, "hunter2") || strings.Contains(output, "+store") {
			t.Errorf("%s: want an error with %q and without the password, got:\n%s", url, want, output)
		}
	}
}

func TestStoreIsAddedToAnEditedConfiguration(t *testing.T) {
	for edit, want := range map[string]string{
		"# ours":                                   "+store: file:DIR/etc/store.secret",
		"store: sqlite":                            "+store: file:DIR/etc/store.secret",
		"store: {accept_risks: [fsync]}":           "+store: {url: file:DIR/etc/store.secret, accept_risks",
		"store: sqlite:/srv/claims.db":             "only the default SQLite store",
		"store: postgres://a:hunter2@db.example/a": "store is already set",
	} {
		f := newFixture(t, mainSite+"}")
		f.apply(t, "current", Options{})
		f.write(t, "etc/oncegate.yaml", f.configText(t)+edit+"\n")
		_, output := f.plan(t, "current", Options{Store: otherStore})
		wantTexts(t, output, want)
	}
}

func TestMissingStoreFileIsNotSQLite(t *testing.T) {
	f := newStoreFixture(t)
	must(t, os.Remove(f.storeFile()))
	_, output := f.plan(t, "current", Options{})
	wantTexts(t, output, "store.secret: is missing", "--store")
}

func (f fixture) undo(t *testing.T) {
	t.Helper()
	f.fakeCommands(t, "")
	_, err := f.Undo(t.Context(), false)
	must(t, err)
}

func TestSiteReturnsToItsStoreAfterUndo(t *testing.T) {
	f := newStoreFixture(t)
	f.undo(t)
	p, output := f.plan(t, "current", Options{})
	wantStore(t, p, appStore)
	wantTexts(t, output, "+LoadCredential=store.secret:")
}

func TestStoreThatTheUserSetIsNotForgottenAfterUndo(t *testing.T) {
	const refused, accepted = "had a shared store", "+state_dir:"
	for edit, want := range map[string]string{
		"store: ${STORE_URL}":                   refused,
		"store: {url: 'redis://db.example/0'}":  refused,
		"store: ${STORE_URL}\n  a typo: [":      refused,
		"store: sqlite":                         accepted,
		"store: {accept_risks: [ephemeral]}":    accepted,
		"# store: postgres://db.example/unused": accepted,
	} {
		f := newFixture(t, mainSite+"}")
		f.apply(t, "current", Options{})
		f.write(t, "etc/oncegate.yaml", f.configText(t)+edit+"\n")
		f.undo(t)
		_, output := f.plan(t, "current", Options{})
		wantTexts(t, output, want)
	}
}

func TestSettingsThatLocateTheEventsAreNotForgottenAfterUndo(t *testing.T) {
	const refused, accepted = "rename DIR/etc/oncegate.yaml.saved", "+state_dir:"
	for _, c := range []struct{ old, edited, want string }{
		{"store: file:DIR/etc/store.secret", "store: {url: file:DIR/etc/store.secret, schema: oncegate}", refused},
		{`namespace: "`, `namespace: "our-`, refused},
		{"store: file:DIR/etc/store.secret", "store: {url: file:DIR/etc/store.secret, pool: 3}", accepted},
	} {
		f := newStoreFixture(t)
		f.edit(t, "etc/oncegate.yaml", strings.ReplaceAll(c.old, "DIR", f.dir), c.edited)
		f.undo(t)
		for _, store := range []string{"", AppDatabase} {
			_, output := f.plan(t, "current", Options{Store: store})
			wantTexts(t, output, c.want)
		}
	}
}

func TestStoreIsRefusedIfAVariableWouldOverrideIt(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.apply(t, "current", Options{})
	f.write(t, "etc/env", "ONCEGATE_STORE=sqlite\n")
	_, output := f.plan(t, "current", Options{Store: otherStore})
	wantTexts(t, output, "ONCEGATE_STORE in DIR/etc/env")
}
