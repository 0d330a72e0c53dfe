package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"oncegate/lock"
)

// ownTables lists the tables that oncegate creates in the store's database.
var ownTables = []string{"oncegate_claims", "oncegate_migrations", "oncegate_delivery_log", "oncegate_delivery_log_tags"}

// exposedTables lists those of the tables in $1 whose rows the role anon or authenticated can read
// or write. The HTTP APIs of hosted databases run their visitors' requests with these roles.
//
// The privilege functions include grants to PUBLIC. Row security protects a table unless the role
// bypasses it or a policy may admit the role; see "Row Security Policies" in the manual.
const exposedTables = `
	SELECT coalesce(string_agg(DISTINCT c.oid::regclass::text, ', '), '')
	FROM pg_roles visitor
	JOIN pg_roles r ON pg_has_role(visitor.oid, r.oid, 'MEMBER')
	JOIN pg_class c ON c.oid IN (SELECT to_regclass(name) FROM unnest($1::text[]) name)
	WHERE visitor.rolname IN ('anon', 'authenticated')
	AND has_schema_privilege(r.oid, c.relnamespace, 'USAGE')
	AND (has_any_column_privilege(r.oid, c.oid, 'SELECT, INSERT, UPDATE') OR has_table_privilege(r.oid, c.oid, 'DELETE, TRUNCATE'))
	AND (NOT c.relrowsecurity OR r.rolbypassrls OR pg_has_role(r.oid, c.relowner, 'USAGE') OR EXISTS (
		SELECT FROM pg_policy, unnest(polroles) grantee
		WHERE polrelid = c.oid AND polpermissive
		AND (grantee = 0 /* PUBLIC */ OR pg_has_role(r.oid, grantee, 'USAGE'))
		AND (pg_get_expr(polqual, polrelid) <> 'false' OR pg_get_expr(polwithcheck, polrelid) <> 'false')))`

// checkExposure reports the weakness "exposed" if an HTTP API could serve any of oncegate's tables.
func (s *Store) checkExposure(ctx context.Context, c *pgx.Conn) ([]lock.Weakness, error) {
	var names []string
	for _, name := range ownTables {
		names = append(names, table(s.options.Schema, name))
	}
	var exposed string
	switch err := c.QueryRow(ctx, exposedTables, names).Scan(&exposed); {
	case isUnsupported(err):
		return []lock.Weakness{{Name: "exposed", Unknown: true, Detail: "the server does not report who can use oncegate's tables"}}, nil
	case err != nil:
		return nil, err
	case exposed == "":
		return nil, nil
	}
	return []lock.Weakness{{Name: "exposed", Detail: fmt.Sprintf(
		"the role anon or authenticated can use %s, so strangers could read or forge events through the database's HTTP API; "+
			"for a new store, set store.schema to a private schema, such as oncegate; otherwise stop oncegate, "+
			"revoke these roles' privileges and look for forged events, as in docs/guides/stores.md", exposed)}}, nil
}
