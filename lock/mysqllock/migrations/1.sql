-- Text is kept as bytes, so that no collation has a say in what is equal.
-- Moments are microseconds since 1970 by the server's clock. Names are short
-- enough for the key; a key text is not, so its digest stands in for it. One
-- index serves listings, counts and the purge, and settles add to its end.
--
-- Only acknowledged events that are not done yet have a due time. MySQL has no
-- partial indexes, so claims_due contains all other rows too. Its first_seen
-- column makes inserts append to the index, and settling does not move them.
CREATE TABLE IF NOT EXISTS oncegate_claims (
	namespace   VARBINARY(64)    NOT NULL,
	scope       VARBINARY(128)   NOT NULL,
	digest      BINARY(32)       NOT NULL,
	first_seen  BIGINT           NOT NULL,
	last_seen   BIGINT           NOT NULL,
	written_at  BIGINT           NOT NULL,
	lease_until BIGINT           NOT NULL,
	runs_until  BIGINT           NOT NULL,
	expires_at  BIGINT,
	due_at      BIGINT,
	role        TINYINT UNSIGNED NOT NULL,
	state       TINYINT UNSIGNED NOT NULL,
	mark        INT UNSIGNED     NOT NULL,
	version     BINARY(16)       NOT NULL,
	reason      VARBINARY(255)   NOT NULL,
	key_text    BLOB             NOT NULL,
	tags        MEDIUMBLOB,
	record      MEDIUMBLOB,
	answer_body LONGBLOB,
	request     LONGBLOB,
	PRIMARY KEY (namespace, scope, digest),
	KEY claims_state (namespace, state, expires_at),
	KEY claims_due (namespace, scope, due_at, first_seen)
) ENGINE=InnoDB
