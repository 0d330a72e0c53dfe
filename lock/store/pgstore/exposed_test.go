//go:build integration

package pgstore_test

import (
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

func TestCheckFindsExposedTables(t *testing.T) {
	const (
		granted = "GRANT ALL ON oncegate_claims TO anon; "
		secured = granted + "ALTER TABLE oncegate_claims ENABLE ROW LEVEL SECURITY; "
		policy  = secured + "CREATE POLICY p ON oncegate_claims "
	)
	server := testenv.Postgres(t) // roles belong to the whole server
	for name, c := range map[string]struct{ statements, want string }{
		"anon can read":               {"GRANT SELECT ON oncegate_claims TO anon", "exposed"},
		"authenticated can insert":    {"GRANT INSERT ON oncegate_claims TO authenticated", "exposed"},
		"anon can delete":             {"GRANT DELETE ON oncegate_claims TO anon", "exposed"},
		"the migrations":              {"GRANT INSERT ON oncegate_migrations TO anon", "exposed"},
		"one column":                  {"GRANT UPDATE (state) ON oncegate_claims TO anon", "exposed"},
		"a grant to PUBLIC":           {"GRANT SELECT ON oncegate_claims TO PUBLIC", "exposed"},
		"an inherited role":           {"GRANT ALL ON oncegate_claims TO staff; GRANT staff TO authenticated", "exposed"},
		"a role that anon can become": {"GRANT ALL ON oncegate_claims TO staff; GRANT staff TO anon", "exposed"},
		"a predefined role":           {"GRANT pg_read_all_data TO authenticated", "exposed"},
		"a policy for everyone":       {policy + "USING (true)", "exposed"},
		"a policy for inserts":        {policy + "FOR INSERT TO anon WITH CHECK (true)", "exposed"},
		"anon bypasses row security":  {secured + "ALTER ROLE anon BYPASSRLS", "exposed"},
		"anon owns the table":         {secured + "ALTER TABLE oncegate_claims OWNER TO anon", "exposed"},

		"no grant":                    {"", ""},
		"a grant to another role":     {"GRANT ALL ON oncegate_claims TO staff; GRANT anon TO staff", ""},
		"PUBLIC without an HTTP API":  {"GRANT ALL ON oncegate_claims TO PUBLIC; ALTER ROLE anon RENAME TO a; ALTER ROLE authenticated RENAME TO b", ""},
		"a private schema":            {granted + "REVOKE USAGE ON SCHEMA gate FROM PUBLIC", ""},
		"the app's table":             {"CREATE TABLE orders (id int); GRANT ALL ON orders TO anon", ""},
		"a table in another schema":   {"CREATE TABLE public.oncegate_claims (id int); GRANT ALL ON public.oncegate_claims TO anon", ""},
		"row security":                {secured, ""},
		"a policy for another role":   {policy + "TO staff USING (true)", ""},
		"a policy that admits nobody": {policy + "USING (false)", ""},
		"a restrictive policy":        {policy + "AS RESTRICTIVE USING (true)", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := openWithCleanup(t, pgstore.Options{URL: server.URL("postgres"), Schema: "gate"})
			if err := s.Migrate(t.Context()); err != nil {
				t.Fatal(err)
			}
			defer server.Exec(t, "postgres", "DROP SCHEMA gate CASCADE; DROP TABLE IF EXISTS public.oncegate_claims; "+
				"DROP ROLE IF EXISTS anon, authenticated, staff, a, b")
			server.Exec(t, "postgres", "CREATE ROLE anon NOINHERIT; CREATE ROLE authenticated; CREATE ROLE staff; "+
				"GRANT USAGE ON SCHEMA gate TO PUBLIC; SET search_path = gate; "+c.statements)
			if got := storetest.Weaknesses(t, s); got != c.want {
				t.Errorf("Check reported %q, want %q", got, c.want)
			}
		})
	}
}
