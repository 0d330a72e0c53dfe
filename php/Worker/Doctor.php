<?php

declare(strict_types=1);

namespace Oncegate\Worker;

use Illuminate\Contracts\Foundation\Application;
use Oncegate\Agent\Marker\Markers;
use Oncegate\Agent\Protocol\Ticket;
use Oncegate\Client;
use ReflectionClass;
use Symfony\Component\Finder\Finder;

/** Runs the checks of `oncegate doctor --laravel` inside the app, as the app's user. */
final class Doctor
{
    /** The default --timeout of queue:work, in seconds. */
    private const DEFAULT_TIMEOUT = 60;

    /** Matches a timeout or tries setting, as a property or an attribute. It captures the name and the value. */
    private const SETTING = '/(?|public +(?:\??int +)?\$(timeout|tries) *='
        . '|(?:^|#\[|,)\s*(?:\w*\\\\)*(Timeout|Tries)\((?:\w+:(?!:))?)(?!\s*(?i:null)\b)([^;,)]+)/';

    private array $findings = [];

    public function __construct(private Application $app)
    {
    }

    public function findings(): array
    {
        $scopes = $this->checkApi();
        $limit = $scopes[Gate::JOBS]['app_limit'] ?? null;
        $timeout = max(self::DEFAULT_TIMEOUT, $this->scanSources());
        foreach (Horizon::timeouts() as $setting => $seconds) {
            if ($limit !== null && $seconds > $limit) {
                $found = "$setting is {$seconds}s, but app_limit is {$limit}s, so Horizon cannot start";
                $this->add('config/horizon.php', 'error', $found, 'raise scopes.jobs.app_limit');
            }
        }
        $name = (string) config('queue.default');
        $queue = config("queue.connections.$name");
        if (in_array($queue['driver'] ?? '', ['sync', 'deferred', 'background'], true)) {
            $found = 'the default connection runs jobs without a worker, so they are not claimed';
            $this->add($name, 'warning', $found, 'set QUEUE_CONNECTION');
        }
        if (isset($queue['retry_after'])) {
            $found = "retry_after is {$queue['retry_after']}s, and the longest timeout is {$timeout}s"
                . ' (assuming --timeout=60)';
            if ($queue['retry_after'] > $timeout) {
                $this->add($name, 'ok', $found);
            } else {
                $this->add($name, 'warning', "$found, so a running job can be redelivered", 'increase retry_after');
            }
        }
        foreach ($scopes as $scope => $settings) {
            $this->checkClass((string) $scope);
            if ($found = Subject::retentionWarning($settings, $name)) {
                $this->add((string) $scope, 'error', $found, 'increase unique_for');
            }
        }
        if (array_column($scopes, 'agent')) {
            $this->checkAgent(array_column($scopes, 'agent'));
        }
        if (!function_exists('pcntl_alarm')) {
            $found = 'jobs cannot be stopped at their app limit, so two attempts may overlap';
            $this->add('php', 'warning', $found, 'install pcntl');
        }
        if ($limit !== null && $timeout > $limit) {
            $found = "the longest timeout is {$timeout}s, but app_limit is {$limit}s";
            $this->add('jobs', 'warning', $found, 'raise app_limit, unless that job class has its own scope');
        }

        return $this->findings;
    }

    /** Checks access to the claims API. Returns the scopes, or an empty array on failure. */
    private function checkApi(): array
    {
        try {
            $scopes = (new Client(timeout: 2))->status()['scopes'];
        } catch (\RuntimeException $e) {
            $advice = "start oncegate, and add the app's user to the socket's group and to claims_users";
            $this->add('claims API', 'error', $e->getMessage(), $advice);

            return [];
        }
        if (isset($scopes[Gate::JOBS], $scopes[Gate::BATCHES])) {
            $this->add('claims API', 'ok', "the app's user has access");
        } else {
            $found = "the app's user may not use jobs/*";
            $this->add('claims API', 'error', $found, 'check scopes.jobs and claims_users');
        }

        return $scopes;
    }

    /** Warns if a scope jobs/CLASS does not spell a class exactly, because no job would use that scope. */
    private function checkClass(string $scope): void
    {
        if ($scope === Gate::BATCHES || !str_starts_with($scope, Gate::JOBS . '/')) {
            return;
        }
        $class = substr($scope, strlen(Gate::JOBS . '/'));
        if (!class_exists($class) || (new ReflectionClass($class))->name !== $class) {
            $advice = 'write the full name of the job, without a leading backslash';
            $this->add($scope, 'warning', "the app has no class $class, so these settings do not apply", $advice);
        }
    }

    /** Checks that workers have the marker table and the shared cache that the agent needs. */
    private function checkAgent(array $modes): void
    {
        $mode = in_array(Ticket::TRANSACTION, $modes, true) ? Ticket::TRANSACTION : Ticket::TRACK;
        $ticket = Ticket::fromArray(['operation' => Ticket::CHECK, 'mode' => $mode]);
        $outcome = Markers::operate($this->app, $ticket);
        $error = $outcome->error;
        if ($error === null) {
            $this->add('agent', 'ok', 'workers can use the table oncegate_markers');
        } elseif ($error === 'missing_table') {
            $advice = "the first job will create the table; if the app's database user may not create tables, "
                . "run this in the app's database as an administrator: $outcome->sql";
            $this->add('agent', 'warning', 'the table oncegate_markers does not exist yet', $advice);
        } else {
            $this->add('agent', 'error', ...explode('; ', JobRun::ERRORS[$error]));
        }
        if (in_array(config('cache.stores.' . config('cache.default') . '.driver'), ['array', 'null', null], true)) {
            $found = 'workers do not share a cache, so a failing job can exceed its maximum number of tries';
            $this->add('agent', 'warning', $found, 'use the database or Redis cache store');
        }
    }

    /** Searches the app's source code for job settings, and returns the longest timeout in seconds. */
    private function scanSources(): int
    {
        $longest = 0;
        $folders = array_filter([$this->app->basePath('app'), $this->app->basePath('routes')], 'is_dir');
        foreach ($folders ? Finder::create()->in($folders)->name('*.php')->sortByName() : [] as $file) {
            foreach (explode("\n", $file->getContents()) as $i => $line) {
                $where = substr($file->getPathname(), strlen($this->app->basePath()) + 1) . ':' . ($i + 1);
                if (preg_match('/\b(dispatch_?(?:Sync|Now)|(?:dispatch)?AfterResponse)\(/i', $line, $found)) {
                    $advice = 'queue the job if it must not run twice';
                    $this->add($where, 'warning', "$found[1] runs a job without a claim of its own", $advice);
                }
                preg_match_all(self::SETTING, $line, $settings, PREG_SET_ORDER);
                foreach ($settings as $found) {
                    $longest = max($longest, $this->checkSetting($where, strtolower($found[1]), trim($found[2])));
                }
            }
        }

        return $longest;
    }

    /** Checks a job's timeout or tries setting. Returns the timeout in seconds, or 0. */
    private function checkSetting(string $where, string $name, string $code): int
    {
        if (!preg_match('/^\d[\d_]*( *\* *\d[\d_]*)*$/', $code)) {
            $this->add($where, 'skipped', "$name is not a literal number");

            return 0;
        }
        $number = (int) array_product(array_map('intval', explode('*', str_replace('_', '', $code))));
        if ($name === 'timeout' && $number === 0) {
            $found = "timeout is 0: the job is stopped at its scope's app_limit";
            $this->add($where, 'warning', $found, 'set a timeout for the job');
        } else {
            $this->add($where, 'ok', "$name is $number");
        }

        return $name === 'timeout' ? $number : 0;
    }

    private function add(string $where, string $verdict, string $found, string $advice = ''): void
    {
        $this->findings[] = ['what' => 'laravel'] + compact('where', 'verdict', 'found', 'advice');
    }
}
