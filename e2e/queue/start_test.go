package queue

import (
	"os"
	"testing"

	"oncegate/internal/testenv"
)

func TestListenStartsWorkersThatClaim(t *testing.T) {
	onEachDriver(t, jobs, func(r *laravelRig) {
		r.run(`dispatch(new Job('a'));` + twice)
		elsewhere := *r.host
		elsewhere.dir = "/"
		listener := elsewhere.start("php", r.artisan, "--app", r.dir, "queue:listen")
		awaitOutput(r.t, listener, "is done, and is left out")
		r.want(ledger, "a")
	})
}

// extend lets PHP run when the app is made, as a package's would.
func (r *laravelRig) extend(code string) {
	r.write("config/package.php", "<?php "+code+" namespace { return []; }")
}

func TestWorkerDoesNotStartWhereItCouldNotClaim(t *testing.T) {
	r := servedLaravelRig(t, "database", "scopes: {cron: {app_limit: 1m}}")
	r.ends(r.worker(), 1, "needs scopes: {jobs:")
	r.ends(r.worker("--app=/"), 1, "--app DIR")
	r.ends(r.start("php", r.artisan, "horizon"), 1, "SupervisorCommandString::$command is missing")

	r.extend(`namespace Illuminate\Queue { class Own extends CallQueuedHandler {} app()->bind(CallQueuedHandler::class, Own::class); }`)
	r.ends(r.worker(), 1, `the app has Illuminate\Queue\Own`)

	for _, methods := range []string{"", "final protected function getCommand($data) {}"} {
		r.write("vendor/autoload.php", `<?php namespace Illuminate\Queue; class CallQueuedHandler {`+methods+`}`)
		r.ends(r.worker(), 1, "getCommand is missing, final or changed")
	}
}

// standIn stands in for what of Horizon is touched: its two command lines, and its record of failed jobs.
const standIn = `
namespace Laravel\Horizon {
	class SupervisorCommandString { public static $command = 'exec @php artisan horizon:supervisor'; }
	class WorkerCommandString { public static $command = 'exec @php artisan horizon:work'; }
	app()->booted(fn () => \Illuminate\Support\Facades\Artisan::command('horizon', function () {
		echo SupervisorCommandString::$command, WorkerCommandString::$command;
	}));
	app()->instance(Contracts\JobRepository::class, new class {
		public function findFailed($id) { return app('queue.failer')->find($id); }
	});
}`

func TestHorizon(t *testing.T) {
	r := servedLaravelRig(t, "redis", held)
	r.extend(standIn)
	r.ends(r.start("php", r.artisan, "horizon"), 0, r.artisan+"' horizon:supervisor", r.artisan+"' horizon:work")

	r.run(`dispatch(new Job('a'));`)
	r.killAt("a written", noTimeout)
	r.ends(r.worker(noTimeout), 0)
	for range 2 { // the retry of a retry names only the one before it
		r.run(`
			$failed = json_decode(app('queue.failer')->all()[0]->payload, true);
			Queue::pushRaw(json_encode(['uuid' => uniqid(), 'attempts' => 0, 'retry_of' => $failed['uuid']] + $failed));`)
		r.ends(r.worker(noTimeout), 0)
	}
	r.want(ledger, "a a:failed a:failed a:failed")
}

func (r *laravelRig) doctor() *testenv.Process {
	check(r.t, os.RemoveAll(r.dir+"/share"))
	check(r.t, os.CopyFS(r.dir+"/share", os.DirFS(phpFile(r.t, "")))) // where the app's user can read it
	r.write(".env", "QUEUE_CONNECTION=database\n")
	r.write("oncegate.yaml", "version: 1\nstate_dir: "+r.gate.StateDir+"\n"+jobs)
	return r.start(binary.Path(r.t), "doctor", "--laravel", r.dir, "--artisan", r.dir+"/share/artisan")
}

func TestDoctor(t *testing.T) {
	r := servedLaravelRig(t, "database", jobs)
	r.write("app/Slow.php", "<?php class Slow {\npublic $timeout = 60 * 15;\npublic $tries = 5;\n}")
	r.write("app/Odd.php", "<?php class Endless { public $timeout = 0; }\nclass Sum { public $timeout = 60 + self::MORE; }")
	check(t, os.Chmod(r.dir+"/claims.sock", 0))
	r.ends(r.doctor(), 1, "Permission denied")
	check(t, os.Chmod(r.dir+"/claims.sock", 0o666))
	r.ends(r.doctor(), 0, "retry_after is 1s, the longest timeout 900s", "app_limit 300s", "tries is 5", "dispatch_sync runs a job without a claim",
		"timeout is 0: the job is stopped", "timeout is no plain number")
}

func TestDoctorWantsAValueKeptUntilItsJobComesAgain(t *testing.T) {
	r := servedLaravelRig(t, "database", `
scopes:
  jobs: {app_limit: 5m}
  jobs/App\Jobs\Enrol: {value: name, for: 1s}`)
	check(t, os.Chmod(r.dir+"/claims.sock", 0o666))
	r.ends(r.doctor(), 1, "for is 1s, and retry_after 1s")
}
