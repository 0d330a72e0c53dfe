-- A settle to done leaves the columns of every index as they were, so it is a
-- HOT update: no index grows by it. That is why state and expiry have none. Half
-- of each page is left free for settles. When a record last came to be running
-- is opened_at: what runs now is among what was opened lately, but for a few
-- that one can remember. What is unknown or released is waiting.
CREATE TABLE :claims (
	first_seen  timestamptz NOT NULL,
	last_seen   timestamptz NOT NULL,
	written_at  timestamptz NOT NULL,
	opened_at   timestamptz NOT NULL,
	lease_until timestamptz NOT NULL,
	runs_until  timestamptz NOT NULL,
	expires_at  timestamptz,
	due_at      timestamptz,
	role        integer     NOT NULL,
	state       integer     NOT NULL,
	mark        integer     NOT NULL,
	waiting     boolean     NOT NULL,
	namespace   text COLLATE "C" NOT NULL,
	scope       text COLLATE "C" NOT NULL,
	digest      bytea       NOT NULL,
	version     bytea       NOT NULL,
	reason      text COLLATE "C" NOT NULL,
	key_text    text COLLATE "C" NOT NULL,
	tags        bytea,
	record      bytea,
	answer_body bytea,
	request     bytea,
	PRIMARY KEY (namespace, scope, digest)
) WITH (fillfactor = 50);

-- Not with the namespace in front: a plan that was made before the table was
-- analysed might take it for the better way to one record.
CREATE INDEX ON :claims (opened_at);

CREATE INDEX ON :claims (namespace, scope, digest) WHERE waiting;

-- Only acknowledged events that are not done yet have a due time, so this index
-- does not prevent HOT updates of other claims.
CREATE INDEX oncegate_claims_due ON :claims (namespace, scope, due_at) WHERE due_at IS NOT NULL;
