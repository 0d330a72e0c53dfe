-- Settling a claim as done changes no indexed column, so PostgreSQL can use a heap-only
-- tuple (HOT) update. This is why state and expires_at are not indexed, and why half of each
-- page is left free.
--
-- opened_at is when the claim last started running. It is used to find running claims (see
-- runningSet). waiting is true for the states in State.Waiting, such as unknown and
-- released.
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
	response_body bytea,
	request     bytea,
	PRIMARY KEY (namespace, scope, digest)
) WITH (fillfactor = 50);

-- This index omits the namespace. Otherwise the planner might prefer it to the primary key
-- until the table has been analyzed.
CREATE INDEX ON :claims (opened_at);

CREATE INDEX ON :claims (namespace, scope, digest) WHERE waiting;

-- Only acknowledged events that are not done yet have a due time, so this index
-- does not prevent HOT updates of other claims.
CREATE INDEX oncegate_claims_due ON :claims (namespace, scope, due_at) WHERE due_at IS NOT NULL;
