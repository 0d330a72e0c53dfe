package queue

import (
	"os"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

func TestListenStartsWorkersThatClaim(t *testing.T) {
	onAnyDriver(t, jobs, func(f *laravelFixture) {
		f.run(`dispatch(new Job('a'));` + twice)
		elsewhere := *f.host
		elsewhere.dir = "/"
		listener := elsewhere.start("php", f.artisan, "--app", f.dir, "queue:listen")
		awaitOutput(f.t, listener, "is already done; skipping the job")
		f.want(ledger, "a")
	})
}

// extend adds PHP code that runs when the app boots, as an installed package would.
func (f *laravelFixture) extend(code string) {
	f.write("config/package.php", "<?php "+code+" namespace { return []; }")
}

func TestWorkerExitsIfItCannotClaimJobs(t *testing.T) {
	f := servedLaravelFixture(t, "database", "scopes: {cron: {app_limit: 1m}}")
	f.wantExit(f.worker(), 1, "add `scopes: {jobs:")
	f.wantExit(f.worker("--app=/"), 1, "--app DIR")
	f.wantExit(f.start("php", f.artisan, "horizon"), 1, "SupervisorCommandString::$command is missing")

	f.extend(`namespace Illuminate\Queue { class Own extends CallQueuedHandler {} app()->bind(CallQueuedHandler::class, Own::class); }`)
	f.wantExit(f.worker(), 1, `with Illuminate\Queue\Own`)

	for _, methods := range []string{"", "final protected function getCommand($data) {}"} {
		f.write("vendor/autoload.php", `<?php namespace Illuminate\Queue; class CallQueuedHandler {`+methods+`}`)
		f.wantExit(f.worker(), 1, "getCommand is missing, final or changed")
	}
}

// fakeHorizon is PHP code with the parts of Laravel Horizon that oncegate uses: two command
// strings and the repository of failed jobs.
const fakeHorizon = `
namespace Laravel\Horizon {
	class SupervisorCommandString { public static $command = 'exec @php artisan horizon:supervisor'; }
	class WorkerCommandString { public static $command = 'exec @php artisan horizon:work'; }
	app()->booted(fn () => \Illuminate\Support\Facades\Artisan::command('horizon {--environment=}', function () {
		echo SupervisorCommandString::$command, WorkerCommandString::$command;
	}));
	app()->instance(Contracts\JobRepository::class, new class {
		public function findFailed($id) { return app('queue.failer')->find($id); }
	});
}`

func TestHorizon(t *testing.T) {
	f := servedLaravelFixture(t, "redis", held)
	f.extend(fakeHorizon)
	f.wantExit(f.start("php", f.artisan, "horizon"), 0, f.artisan+"' horizon:supervisor", f.artisan+"' horizon:work")

	f.run(`dispatch(new Job('a'));`)
	f.killAt("a written", noTimeout)
	f.wantExit(f.worker(noTimeout), 0)
	for range 2 { // a second retry refers to the first retry, not the original
		f.run(`
			$failed = json_decode(app('queue.failer')->all()[0]->payload, true);
			Queue::pushRaw(json_encode(['uuid' => uniqid(), 'attempts' => 0, 'retry_of' => $failed['uuid']] + $failed));`)
		f.wantExit(f.worker(noTimeout), 0)
	}
	f.want(ledger, "a a:failed a:failed a:failed")
}

func TestHorizonStartsWhileTheStoreIsDown(t *testing.T) {
	store := testenv.Redis(t)
	f := servedLaravelFixture(t, "database", jobs+"\nnamespace: shop\nstore: "+store.URL)
	f.extend(fakeHorizon)
	f.run(`dispatch(new Job('a')); dispatch(new Job('b'));`)
	worker, resume := f.pauseAt("a written", noTimeout)
	store.Kill(t)
	resume()
	awaitOutput(t, worker, "taking no jobs") // oncegate has noticed the outage

	f.wantExit(f.start("php", f.artisan, "horizon"), 0, "the store is unavailable", f.artisan+"' horizon:work")
}

func (f *laravelFixture) doctor() *testenv.Process {
	check(f.t, os.RemoveAll(f.dir+"/share"))
	check(f.t, os.CopyFS(f.dir+"/share", os.DirFS(phpFile(f.t, "")))) // where the app's user can read it
	f.write(".env", strings.Join(f.env[1:], "\n"))                    // everything but PATH
	f.write("oncegate.yaml", "version: 1\nstate_dir: "+f.gate.StateDir+"\n"+jobs)
	args := []string{"doctor", "--config", "oncegate.yaml", "--laravel", f.dir, "--artisan", f.dir + "/share/artisan"}
	if os.Geteuid() == 0 {
		args = append(args, "--run-as", "nobody")
	}
	return f.start(binary.Path(f.t), args...)
}

func TestDoctor(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.write("app/Slow.php", "<?php class Slow {\npublic $timeout = 60 * 15;\npublic $tries = 5;\n}")
	f.write("app/Odd.php", "<?php class Endless { public $timeout = 0; }\nclass Sum { public $timeout = 60 + self::MORE; }")
	check(t, os.Chmod(f.dir+"/claims.sock", 0))
	f.wantExit(f.doctor(), 1, "Permission denied")
	check(t, os.Chmod(f.dir+"/claims.sock", 0o666))
	f.wantExit(f.doctor(), 0, "retry_after is 1s, and the longest timeout is 900s", "app_limit is 300s", "tries is 5", "dispatch_sync runs a job without a claim",
		"timeout is 0: the job is stopped", "timeout is not a literal number")
}

func TestDoctorRejectsShortUniqueFor(t *testing.T) {
	f := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Enrol: {unique_by: name, unique_for: 1s}`)
	check(t, os.Chmod(f.dir+"/claims.sock", 0o666))
	f.wantExit(f.doctor(), 1, "for is 1s, but retry_after is 1s")
}

func TestDoctorReportsAScopeForAMissingClass(t *testing.T) {
	f := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Enrol: {unique_by: name, unique_for: 1h}
  jobs/App\Jobs\Enroll: {unique_by: name, unique_for: 1h}`)
	check(t, os.Chmod(f.dir+"/claims.sock", 0o666))
	doctor := f.doctor()
	f.wantExit(doctor, 0, `the app has no class App\Jobs\Enroll`)
	if got := strings.Count(string(doctor.Output().Bytes()), "the app has no class"); got != 1 {
		t.Errorf("doctor reported %d missing classes, want 1:\n%s", got, doctor.Output().Bytes())
	}
}

func TestHorizonTimeoutAboveAppLimit(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.extend(fakeHorizon)
	f.write("config/horizon.php", `<?php return [
		'defaults' => ['reports' => ['timeout' => 900]],
		'environments' => ['local' => ['reports' => ['timeout' => 300]], 'idle' => ['reports' => ['maxProcesses' => 0]], '*' => []],
	];`)
	check(t, os.Chmod(f.dir+"/claims.sock", 0o666))
	const message = "the timeout of Horizon's supervisor reports is 900"
	f.wantExit(f.start("php", f.artisan, "horizon"), 1, message)
	f.wantExit(f.doctor(), 1, message)
	f.wantExit(f.start("php", f.artisan, "horizon", "--environment=local"), 0)
	f.wantExit(f.start("php", f.artisan, "horizon", "--environment=idle"), 0)
}

func TestDoctorReadsAttributes(t *testing.T) {
	f := servedLaravelFixture(t, "database", jobs)
	f.write("app/Slow.php", "<?php #[Tries(5), Timeout(timeout: 900)] class Slow {}\n#[\nAttributes\\Timeout(700)\n] class Other {}")
	check(t, os.Chmod(f.dir+"/claims.sock", 0o666))
	f.wantExit(f.doctor(), 0, "tries is 5", "timeout is 900", "timeout is 700")
}
