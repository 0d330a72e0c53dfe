<?php

declare(strict_types=1);

namespace Oncegate\Laravel;

use Illuminate\Contracts\Foundation\Application;
use Oncegate\Client;
use Symfony\Component\Finder\Finder;

/** What `oncegate doctor --laravel` asks the app, as the user whose app it is. */
final class Doctor
{
    /** Of queue:work, where its command line says nothing. */
    private const DEFAULT_TIMEOUT = 60;

    private array $findings = [];

    public function __construct(private Application $app)
    {
    }

    public function findings(): array
    {
        $scopes = $this->socket();
        $limit = $scopes[Gate::JOBS]['app_limit'] ?? null;
        $timeout = max(self::DEFAULT_TIMEOUT, $this->sources());
        $name = (string) config('queue.default');
        $queue = config("queue.connections.$name");
        if (in_array($queue['driver'] ?? '', ['sync', 'deferred', 'background'], true)) {
            $this->add($name, 'warning', 'the default connection runs jobs without a worker, and so without a claim', 'set QUEUE_CONNECTION');
        }
        if (isset($queue['retry_after'])) {
            $found = "retry_after is {$queue['retry_after']}s, the longest timeout {$timeout}s (--timeout taken as 60)";
            $queue['retry_after'] > $timeout ? $this->add($name, 'ok', $found)
                : $this->add($name, 'warning', "$found: a job is handed out again while it runs", 'make retry_after longer');
        }
        foreach ($scopes as $scope => $settings) {
            if ($found = Subject::tooShort($settings, $name)) {
                $this->add((string) $scope, 'fault', $found, 'make for much longer');
            }
        }
        if (! function_exists('pcntl_alarm')) {
            $this->add('php', 'warning', 'nothing stops a job at its app limit, after which it may run beside itself', 'install pcntl');
        }
        if ($limit !== null && $timeout > $limit) {
            $this->add('jobs', 'warning', "the longest timeout is {$timeout}s, and app_limit {$limit}s", 'raise it, unless that class has a scope of its own');
        }

        return $this->findings;
    }

    /** Returns the scopes, where they can be had. */
    private function socket(): array
    {
        try {
            $scopes = (new Client(timeout: 2))->status()['scopes'];
        } catch (\RuntimeException $e) {
            $this->add('claims API', 'fault', $e->getMessage(), "start oncegate; add the app's user to the socket's group, and to claims_users");

            return [];
        }
        isset($scopes[Gate::JOBS], $scopes[Gate::BATCHES]) ? $this->add('claims API', 'ok', "answers the app's user")
            : $this->add('claims API', 'fault', "the app's user may not use jobs/*", 'see scopes.jobs and claims_users');

        return $scopes;
    }

    /** Reads the app's own code as text, and returns the longest timeout in it. */
    private function sources(): int
    {
        $longest = 0;
        $folders = array_filter([$this->app->basePath('app'), $this->app->basePath('routes')], 'is_dir');
        foreach ($folders ? Finder::create()->in($folders)->name('*.php')->sortByName() : [] as $file) {
            foreach (explode("\n", $file->getContents()) as $i => $line) {
                $where = substr($file->getPathname(), strlen($this->app->basePath()) + 1).':'.($i + 1);
                if (preg_match('/\b(dispatch_?(?:Sync|Now)|(?:dispatch)?AfterResponse)\(/i', $line, $found)) {
                    $this->add($where, 'warning', "$found[1] runs a job without a claim of its own", 'queue it, if it must not run twice');
                }
                if (preg_match('/(?:public +(?:\??int +)?\$|#\[)(timeout|tries)(?: *= *|\()(?!\s*null\b)([^;,)]+)/i', $line, $found)) {
                    $longest = max($longest, $this->setting($where, strtolower($found[1]), trim($found[2])));
                }
            }
        }

        return $longest;
    }

    /** Judges a job's timeout or tries, and returns the seconds of a timeout. */
    private function setting(string $where, string $name, string $code): int
    {
        if (! preg_match('/^\d[\d_]*( *\* *\d[\d_]*)*$/', $code)) {
            $this->add($where, 'skipped', "$name is no plain number");

            return 0;
        }
        $number = (int) array_product(array_map('intval', explode('*', str_replace('_', '', $code))));
        $name === 'timeout' && $number === 0
            ? $this->add($where, 'warning', "timeout is 0: the job is stopped at its scope's app_limit", 'give it a timeout')
            : $this->add($where, 'ok', "$name is $number");

        return $name === 'timeout' ? $number : 0;
    }

    private function add(string $where, string $verdict, string $found, string $advice = ''): void
    {
        $this->findings[] = ['what' => 'laravel'] + compact('where', 'verdict', 'found', 'advice');
    }
}
