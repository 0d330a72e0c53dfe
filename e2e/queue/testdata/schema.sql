-- Laravel's own tables.
CREATE TABLE jobs (id bigserial, queue text, payload text, attempts smallint, reserved_at int, available_at int, created_at int);
CREATE TABLE failed_jobs (id bigserial, uuid text, connection text, queue text, payload text, exception text, failed_at timestamp);
CREATE TABLE job_batches (id text, name text, total_jobs int, pending_jobs int, failed_jobs int, failed_job_ids text, options text,
	cancelled_at int, created_at int, finished_at int);

-- Messages of the fake SQS client.
CREATE TABLE sqs (id bigserial, body text, receives int DEFAULT 0, visible_at timestamptz);

-- The effects. Nothing here stops a duplicate.
CREATE TABLE ledger (id bigserial, line text);
CREATE TABLE payments (id bigserial, event text, amount int, created_at timestamp, updated_at timestamp);

-- The events that Ledger::once has recorded.
CREATE TABLE oncegate_events (event varchar(400) PRIMARY KEY);

-- Inserting a duplicate here makes the commit fail.
CREATE TABLE seats (seat int UNIQUE DEFERRABLE INITIALLY DEFERRED);
