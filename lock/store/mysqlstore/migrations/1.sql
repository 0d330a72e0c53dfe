-- Text is stored as bytes, so that comparisons do not depend on a collation.
-- Timestamps are Unix microseconds on the server's clock. Event keys can be too
-- long for the primary key, which therefore uses their digest. The claims_state
-- index serves List, Count and Purge.
--
-- Only acknowledged events that are not done yet have a due time. MySQL has no
-- partial indexes, so claims_due contains all other rows too.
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
	format      INT UNSIGNED     NOT NULL,
	version     BINARY(16)       NOT NULL,
	cause       VARBINARY(32)    NOT NULL,
	key_text    BLOB             NOT NULL,
	tags        MEDIUMBLOB,
	record      MEDIUMBLOB,
	response_body LONGBLOB,
	request     LONGBLOB,
	PRIMARY KEY (namespace, scope, digest),
	KEY claims_state (namespace, state, expires_at),
	KEY claims_due (namespace, scope, due_at)
) ENGINE=InnoDB
