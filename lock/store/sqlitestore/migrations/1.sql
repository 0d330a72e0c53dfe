-- Timestamps are Unix microseconds on the host's clock. The claims_open index finds the few
-- claims that are not done, and claims_expiry finds those to purge.
CREATE TABLE claims (
	version     BLOB    NOT NULL,
	first_seen  INTEGER NOT NULL,
	last_seen   INTEGER NOT NULL,
	expires_at  INTEGER,
	state       INTEGER NOT NULL,
	namespace   TEXT    NOT NULL,
	scope       TEXT    NOT NULL,
	digest      BLOB    NOT NULL,
	role        INTEGER NOT NULL,
	format      INTEGER NOT NULL,
	written_at  INTEGER NOT NULL,
	lease_until INTEGER NOT NULL,
	runs_until  INTEGER NOT NULL,
	due_at      INTEGER,
	cause       TEXT    NOT NULL,
	key_text    TEXT    NOT NULL,
	tags        BLOB,
	record      BLOB,
	response_body BLOB,
	request     BLOB
) STRICT;

CREATE UNIQUE INDEX claims_key ON claims (namespace, scope, digest);

-- Neither done (2) nor an alias (0).
CREATE INDEX claims_open ON claims (state, namespace, scope, digest) WHERE state <> 2 AND state <> 0;

CREATE INDEX claims_expiry ON claims (namespace, expires_at) WHERE expires_at IS NOT NULL;

-- Only acknowledged events that are not done yet have a due time.
CREATE INDEX claims_due ON claims (namespace, scope, due_at) WHERE due_at IS NOT NULL;
