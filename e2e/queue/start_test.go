package queue

import (
	"os"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

func TestListenStartsWorkersThatClaim(t *testing.T) {
	onAnyDriver(t, jobs, func(r *laravelFixture) {
		r.run(`dispatch(new Job('a'));` + twice)
		elsewhere := *r.host
		elsewhere.dir = "/"
		listener := elsewhere.start("php", r.artisan, "--app", r.dir, "queue:listen")
		awaitOutput(r.t, listener, "is already done; skipping the job")
		r.want(ledger, "a")
	})
}

// extend adds PHP code that runs when the app boots, as an installed package would.
func (r *laravelFixture) extend(code string) {
	r.write("config/package.php", "<?php "+code+" namespace { return []; }")
}

func TestWorkerExitsIfItCannotClaimJobs(t *testing.T) {
	r := servedLaravelFixture(t, "database", "scopes: {cron: {app_limit: 1m}}")
	r.wantExit(r.worker(), 1, "add `scopes: {jobs:")
	r.wantExit(r.worker("--app=/"), 1, "--app DIR")
	r.wantExit(r.start("php", r.artisan, "horizon"), 1, "SupervisorCommandString::$command is missing")

	r.extend(`namespace Illuminate\Queue { class Own extends CallQueuedHandler {} app()->bind(CallQueuedHandler::class, Own::class); }`)
	r.wantExit(r.worker(), 1, `with Illuminate\Queue\Own`)

	for _, methods := range []string{"", "final protected function getCommand($data) {}"} {
		r.write("vendor/autoload.php", `<?php namespace Illuminate\Queue; class CallQueuedHandler {`+methods+`}`)
		r.wantExit(r.worker(), 1, "getCommand is missing, final or changed")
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
	r := servedLaravelFixture(t, "redis", held)
	r.extend(fakeHorizon)
	r.wantExit(r.start("php", r.artisan, "horizon"), 0, r.artisan+"' horizon:supervisor", r.artisan+"' horizon:work")

	r.run(`dispatch(new Job('a'));`)
	r.killAt("a written", noTimeout)
	r.wantExit(r.worker(noTimeout), 0)
	for range 2 { // a second retry refers to the first retry, not the original
		r.run(`
			$failed = json_decode(app('queue.failer')->all()[0]->payload, true);
			Queue::pushRaw(json_encode(['uuid' => uniqid(), 'attempts' => 0, 'retry_of' => $failed['uuid']] + $failed));`)
		r.wantExit(r.worker(noTimeout), 0)
	}
	r.want(ledger, "a a:failed a:failed a:failed")
}

func (r *laravelFixture) doctor() *testenv.Process {
	check(r.t, os.RemoveAll(r.dir+"/share"))
	check(r.t, os.CopyFS(r.dir+"/share", os.DirFS(phpFile(r.t, "")))) // where the app's user can read it
	r.write(".env", strings.Join(r.env[1:], "\n"))                    // everything but PATH
	r.write("oncegate.yaml", "version: 1\nstate_dir: "+r.gate.StateDir+"\n"+jobs)
	args := []string{"doctor", "--config", "oncegate.yaml", "--laravel", r.dir, "--artisan", r.dir + "/share/artisan"}
	if os.Geteuid() == 0 {
		args = append(args, "--run-as", "nobody")
	}
	return r.start(binary.Path(r.t), args...)
}

func TestDoctor(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.write("app/Slow.php", "<?php class Slow {\npublic $timeout = 60 * 15;\npublic $tries = 5;\n}")
	r.write("app/Odd.php", "<?php class Endless { public $timeout = 0; }\nclass Sum { public $timeout = 60 + self::MORE; }")
	check(t, os.Chmod(r.dir+"/claims.sock", 0))
	r.wantExit(r.doctor(), 1, "Permission denied")
	check(t, os.Chmod(r.dir+"/claims.sock", 0o666))
	r.wantExit(r.doctor(), 0, "retry_after is 1s, and the longest timeout is 900s", "app_limit is 300s", "tries is 5", "dispatch_sync runs a job without a claim",
		"timeout is 0: the job is stopped", "timeout is not a literal number")
}

func TestDoctorRejectsShortUniqueFor(t *testing.T) {
	r := servedLaravelFixture(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Enrol: {unique_by: name, unique_for: 1s}`)
	check(t, os.Chmod(r.dir+"/claims.sock", 0o666))
	r.wantExit(r.doctor(), 1, "for is 1s, but retry_after is 1s")
}

func TestHorizonTimeoutAboveAppLimit(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.extend(fakeHorizon)
	r.write("config/horizon.php", `<?php return [
		'defaults' => ['reports' => ['timeout' => 900]],
		'environments' => ['local' => ['reports' => ['timeout' => 300]], 'idle' => ['reports' => ['maxProcesses' => 0]], '*' => []],
	];`)
	check(t, os.Chmod(r.dir+"/claims.sock", 0o666))
	const message = "the timeout of Horizon's supervisor reports is 900"
	r.wantExit(r.start("php", r.artisan, "horizon"), 1, message)
	r.wantExit(r.doctor(), 1, message)
	r.wantExit(r.start("php", r.artisan, "horizon", "--environment=local"), 0)
	r.wantExit(r.start("php", r.artisan, "horizon", "--environment=idle"), 0)
}

func TestDoctorReadsAttributes(t *testing.T) {
	r := servedLaravelFixture(t, "database", jobs)
	r.write("app/Slow.php", "<?php #[Tries(5), Timeout(timeout: 900)] class Slow {}\n#[\nAttributes\\Timeout(700)\n] class Other {}")
	check(t, os.Chmod(r.dir+"/claims.sock", 0o666))
	r.wantExit(r.doctor(), 0, "tries is 5", "timeout is 900", "timeout is 700")
}
