<?php

// Test jobs, middleware and the other kinds of objects that Laravel can queue.

namespace App\Jobs;

use App\Ledger;
use App\Models\Payment;
use Illuminate\Bus\Batchable;
use Illuminate\Bus\Queueable;
use Illuminate\Contracts\Queue\ShouldBeEncrypted;
use Illuminate\Contracts\Queue\ShouldBeUnique;
use Illuminate\Contracts\Queue\ShouldBeUniqueUntilProcessing;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Mail\Mailable;
use Illuminate\Notifications\Notification;
use Illuminate\Queue\InteractsWithQueue;
use Illuminate\Queue\Middleware\ThrottlesExceptions;
use Illuminate\Queue\SerializesModels;
use Illuminate\Support\Facades\Context;
use Illuminate\Support\Facades\DB;
use Symfony\Component\Process\Process;

class Job implements ShouldQueue
{
    use Batchable, InteractsWithQueue, Queueable {
        dispatchNextJobInChain as pushNext;
    }

    public $timeout;

    public function __construct(private string $name, private int $milliseconds = 0)
    {
    }

    public function handle()
    {
        Ledger::step("$this->name begun");
        usleep(500 * $this->milliseconds);
        $this->write($this->name);
        usleep(500 * $this->milliseconds);
        Ledger::step("$this->name written");
        $this->then();
    }

    protected function write(string $name)
    {
        Ledger::write($name);
    }

    protected function then()
    {
    }

    public function dispatchNextJobInChain()
    {
        Ledger::step("$this->name settled");
        $this->pushNext();
        Ledger::step("$this->name pushed");
    }

    public function failed($e)
    {
        Ledger::write("$this->name:failed");
    }
}

class Enrol extends Job
{
}

/** Records its name with its effect, so it is safe to repeat. */
class Recorded extends Job
{
    protected function write(string $name)
    {
        Ledger::once("job:$name", fn () => parent::write($name));
    }
}

/** Publishes an event. It may do so twice, because Kafka is not part of any transaction. */
class PublishToKafka implements ShouldQueue
{
    public function __construct(private string $id)
    {
    }

    public function handle()
    {
        $kcat = ['kcat', '-P', '-b', env('KAFKA'), '-t', env('TOPIC'), '-k', $this->id];
        (new Process($kcat, input: json_encode(['id' => $this->id]), timeout: 10))->mustRun();
        Ledger::step("$this->id published");
    }
}

class Encrypted extends Job implements ShouldBeEncrypted
{
}

class Unique extends Job implements ShouldBeUnique
{
}

class UniqueUntilProcessing extends Job implements ShouldBeUniqueUntilProcessing
{
}

#[\Illuminate\Queue\Attributes\DebounceFor(1)]
class Debounced extends Job
{
}

/** Runs PHP code before its effect. */
class Runs extends Job
{
    public $tries;

    public $backoff;

    public $maxExceptions;

    public $retryUntil;

    public function __construct(string $name, private string $code = '')
    {
        parent::__construct($name);
    }

    public function with(string $setting, mixed $value): static
    {
        $this->$setting = $value;

        return $this;
    }

    public function handle()
    {
        eval('namespace App\Jobs; use App\Ledger; use Illuminate\Support\Facades\{Context, DB};'."$this->code;");
        parent::handle();
    }
}

/** After its effect, begins a transaction, runs PHP code and returns. */
class LeavesTransactionOpen extends Job
{
    public function __construct(string $name, private string $code)
    {
        parent::__construct($name);
    }

    protected function then()
    {
        DB::beginTransaction();
        eval('use App\Ledger; use Illuminate\Support\Facades\DB;'."$this->code;");
    }
}

class ReadsContext extends Job
{
    protected function then()
    {
        Ledger::write('context='.substr(Context::get('shown').Context::getHidden('hidden'), 0, 10));
    }
}

class NeedsPayment implements ShouldQueue
{
    use SerializesModels;

    public $deleteWhenMissingModels = true;

    public function __construct(public Payment $payment)
    {
    }

    public function handle()
    {
        Ledger::write('payment');
    }
}

class DeletesPayment implements ShouldQueue
{
    use Queueable, SerializesModels;

    public function __construct(public Payment $payment)
    {
    }

    public function handle()
    {
        $this->payment->delete();
        Ledger::write('deleted');
    }
}

class Releases extends Job
{
    protected function then()
    {
        if ($this->attempts() < 3) {
            $this->release();
        }
    }
}

class Fails extends Job
{
    protected function then()
    {
        $this->fail();
    }
}

class Throws extends Job
{
    protected function then()
    {
        throw new \DomainException('the card 4242 was declined');
    }
}

class Throttled extends Throws
{
    public function middleware()
    {
        return [new ThrottlesExceptions];
    }
}

class FailsOnException extends Throws
{
    public function middleware()
    {
        return [new \Illuminate\Queue\Middleware\FailOnException([\DomainException::class])];
    }
}

class Wraps extends Throws
{
    public function middleware()
    {
        return [fn ($job, $next) => rescue(fn () => $next($job), fn () => throw new \RuntimeException('wrapped'), false)];
    }
}

class Prepends extends Job
{
    protected function then()
    {
        array_unshift($this->chained, serialize(new Job('prepended')));
    }
}

class Nests extends Job
{
    protected function then()
    {
        dispatch_sync(new Job('sync'));
    }
}

class FirstCommitFails extends Job
{
    public function middleware()
    {
        return [fn ($job, $next) => DB::transaction(fn () => $next($job))];
    }

    protected function then()
    {
        DB::table('seats')->insert([['seat' => 1], ['seat' => $this->attempts()]]);
    }
}

/** Middleware that fails after the job has run, as when releasing a lock fails. */
class ThrowsAfterwards
{
    public function handle($job, $next)
    {
        $next($job);

        throw new \RuntimeException('the cache is down');
    }
}

class Drops
{
    public function handle($job, $next)
    {
    }
}

class Swallows
{
    public function handle($job, $next)
    {
        rescue(fn () => $next($job), null, false);
    }
}

class Bare implements ShouldQueue
{
    public function handle()
    {
        Ledger::write('bare');
    }

    public function byString($job)
    {
        Ledger::write('string');
        $job->delete();
    }
}

class Paid
{
    use SerializesModels;

    public function __construct(protected ?Payment $payment = null)
    {
    }
}

class Refunded extends Paid
{
}

class Listener implements ShouldQueue
{
    public function handle(Paid $event)
    {
        Ledger::write('listener');
    }
}

class Receipt extends Mailable
{
    public $order = 7;

    public function build()
    {
        Ledger::write('mail');

        return $this->html('Thank you');
    }
}

/** A notification that also acts as its own channel. */
class Welcome extends Notification implements ShouldQueue
{
    use Queueable;

    public function via()
    {
        return [self::class];
    }

    public function send()
    {
        Ledger::write('notification');
    }
}

/** A notification with two channels. */
class Shipped extends Welcome
{
    public $order = ['id' => 7];

    public function via()
    {
        return [Welcome::class, self::class];
    }

    public function send()
    {
        Ledger::write('shipped');
    }
}

/** Throws after a write, and does nothing once it finds that write. */
class SkipsAfterFailure extends Job
{
    public function handle()
    {
        if (DB::table('ledger')->doesntExist()) {
            Ledger::write('started');
            throw new \RuntimeException('failed halfway');
        }
    }
}
