-- Each claim leaves a dead entry in oncegate_claims_open when it is settled. The default
-- would let those accumulate until a fifth of the table has changed, so vacuum runs earlier.
CREATE TABLE :claims (
	namespace     text COLLATE "C" NOT NULL,
	scope         text COLLATE "C" NOT NULL,
	digest        bytea       NOT NULL,
	version       bytea       NOT NULL,
	role          integer     NOT NULL,
	state         integer     NOT NULL,
	format        integer     NOT NULL,
	key_text      text COLLATE "C" NOT NULL,
	cause         text COLLATE "C" NOT NULL,
	tags          bytea,
	record        bytea,
	response_body bytea,
	request       bytea,
	lease_until   timestamptz NOT NULL,
	runs_until    timestamptz NOT NULL,
	due_at        timestamptz,
	expires_at    timestamptz,
	first_seen    timestamptz NOT NULL,
	last_seen     timestamptz NOT NULL,
	written_at    timestamptz NOT NULL,
	PRIMARY KEY (namespace, scope, digest)
) WITH (autovacuum_vacuum_scale_factor = 0.02);

-- The few claims that are neither done (2) nor an alias (0).
CREATE INDEX oncegate_claims_open ON :claims (namespace, state, scope, digest) WHERE state <> 2 AND state <> 0;

CREATE INDEX oncegate_claims_expiry ON :claims (namespace, expires_at) WHERE expires_at IS NOT NULL;

-- Only acknowledged events that are not done yet have a due time.
CREATE INDEX oncegate_claims_due ON :claims (namespace, scope, due_at) WHERE due_at IS NOT NULL;
