package queue

import (
	"testing"

	"oncegate/internal/testenv"
)

func TestUniqueByKeepsRecipientsChannelsAndEventsApart(t *testing.T) {
	f := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Shipped: {unique_by: notification.order.id, unique_for: 1h}
  jobs/App\Jobs\Receipt: {unique_by: mailable.order, unique_for: 1h}
  jobs/App\Jobs\Listener: {unique_by: payment, unique_for: 1h}`)
	f.run(`
		Event::listen([Paid::class, Refunded::class], Listener::class);
		$models = [\App\Models\Payment::create(), \App\Models\Payment::create()];
		foreach (['original', 'duplicate'] as $_) {
			Notification::send($models, new Shipped);
			foreach (['a@shop.example', 'b@shop.example'] as $address) {
				Notification::route('mail', $address)->notify(new Shipped);
				Mail::to($address)->queue(new Receipt);
			}
			event(new Paid($models[0]));
			event(new Refunded($models[0]));
		}`)
	f.wantExit(f.worker(), 0)
	f.want(ledger, "listener listener mail mail notification notification notification notification shipped shipped shipped shipped")
}

func TestUniqueBySeveralValues(t *testing.T) {
	f := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Enrol: {unique_by: [name, "payload:tenant_id"], unique_for: 1h}`)
	f.run(`
		\Illuminate\Queue\Queue::createPayloadUsing(fn () => ['tenant_id' => config('tenant')]);
		foreach ([['7', 1], ['7', 2], ['7', 2], ['8,a', 'b'], ['8', 'a,b'], ['9', null], ['9', null]] as [$payment, $tenant]) {
			config(['tenant' => $tenant]);
			dispatch(new Enrol($payment));
		}`)
	f.wantExit(f.worker(), 0)
	f.want(ledger, "7 7 8 8,a 9 9")
}

const uniqueUntilProcessing = `
scopes:
  jobs: {app_limit: 1s, wait: 0s, on_unknown: hold}
  jobs/App\Jobs\UniqueUntilProcessing: {unique_by: name, unique_for: 1h}`

func TestJobThatDoesNotRunReleasesItsUniqueLock(t *testing.T) {
	t.Parallel()
	for step, want := range map[string]string{"a settled": "a b", "a written": "a a:failed a:failed b"} {
		t.Run(step, func(t *testing.T) {
			f := servedLaravelFixture(t, "database", uniqueUntilProcessing)
			f.run(`dispatch(new UniqueUntilProcessing('a'));`)
			f.killAt(step, noTimeout)
			for _, name := range []string{"a", "b"} {
				f.run(`dispatch(new UniqueUntilProcessing('` + name + `'));`)
				f.wantExit(f.worker(noTimeout), 0)
			}
			f.want(ledger, want)
		})
	}
}

// A skipped job must release Laravel's unique job lock only once. A second release could
// remove the lock of a job that was dispatched in the meantime.
func TestSkippedJobReleasesItsUniqueLockOnce(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.onBoot(`
		class CountsReleases extends UniqueUntilProcessing {
			public function uniqueVia() {
				if ($this->job) Ledger::write('release');
				return app('cache.store');
			}
		}`)
	f.run(`dispatch(new CountsReleases('a'));` + twice)
	f.wantExit(f.worker(), 0)
	f.want(ledger, "a release release")
}

// Queue drivers for messages from other systems often generate a random job UUID. oncegate
// cannot recognize duplicates of such a job, so it must report the job as unclaimed.
func TestChangingUUIDIsReportedAsUnclaimed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		uuid string
		want float64
	}{
		"on each read":     {`uniqid()`, 2},
		"on each delivery": {`'try-'.$this->attempts()`, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := servedLaravelFixture(t, "database", jobs)
			f.onBoot(`
				class Foreign extends \Illuminate\Queue\Jobs\DatabaseJob {
					public function payload() { return ['uuid' => ` + c.uuid + `] + parent::payload(); }
				}
				\Illuminate\Queue\Worker::popUsing('default', fn ($pop) => ($job = $pop('default'))
					? new Foreign(app(), Queue::connection(), $job->getJobRecord(), 'database', 'default') : null);`)
			f.run(`dispatch(new Job('a'));`)
			f.killAt("a settled")
			f.wantExit(f.worker("--tries=2"), 0, "UUID")
			f.want(ledger, "a a")
			f.wantCount("jobs", "unclaimed", c.want)
		})
	}
}

// Two events about one payment have each queued a job, and two workers fetch them.
func TestUniqueByStopsRacingJobs(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{"": "a a", "unique_by: name, unique_for: 1h": "a"} {
		t.Run(want, func(t *testing.T) {
			f := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m, wait: 0s}
  jobs/App\Jobs\Enrol: {`+settings+`}`)
			// A worker must not take a job that the other has just fetched, because that uses up its only try.
			f.onBoot(`config(['queue.connections.database.retry_after' => 600]);`)
			f.run(`dispatch(new Enrol('a')); dispatch(new Enrol('a'));`)
			first, resume := f.pauseAt("a begun")
			second := f.worker()
			testenv.Eventually(t, "both jobs have been fetched", func() bool {
				return f.query("SELECT count(*) FROM jobs WHERE id = 2 AND attempts = 0") == "0"
			})
			resume()
			f.wantExit(first, 0)
			f.wantExit(second, 0)
			f.want(ledger, want)
		})
	}
}
