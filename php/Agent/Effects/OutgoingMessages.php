<?php

declare(strict_types=1);

namespace Oncegate\Agent\Effects;

use Closure;
use Illuminate\Contracts\Mail\Mailable;
use Illuminate\Mail\Mailer;
use Illuminate\Notifications\Channels\MailChannel;
use Illuminate\Queue\DatabaseQueue;
use Oncegate\Agent\Marker\WorkCounter;
use Oncegate\Agent\Queries\ChangeDetector;
use Oncegate\Agent\Run;
use Oncegate\Agent\Steps\Step;
use Oncegate\Agent\Stopped;
use ReflectionMethod;
use Throwable;

/** Follows a run's mail and queue pushes. Each is an external effect, but is not work if it throws. */
final class OutgoingMessages
{
    public const PUSH = 'pushed a job to another queue';

    /** Whether a send is in progress. Its own HTTP requests and Redis commands are not further effects. */
    public bool $inProgress = false;
    /** Whether a send has thrown. The server may still have accepted it. */
    public bool $anyFailed = false;

    /** @var list<array{Step, Closure}> The pushes that wait for the run's Transaction to commit. */
    private array $waiting = [];

    public function __construct(private Run $run, private WorkCounter $work, private ChangeDetector $changes)
    {
    }

    /** Returns null if a send that starts now does not count, or is part of another one. */
    public static function following(): ?self
    {
        $messages = Effects::run()?->messages;

        return $messages?->inProgress ? null : $messages;
    }

    /** Handles the MessageSending event, which is the only sign of a mailer that sends in a way of its own. */
    public static function beforeMail(): void
    {
        $mailer = CallStack::find(Mailer::class, 'send')['object'] ?? null;
        $sendMessage = method_exists(Mailer::class, 'sendSwiftMessage') ? 'sendSwiftMessage' : 'sendSymfonyMessage';
        foreach (['send', $sendMessage] as $method) {
            if ($mailer === null || (new ReflectionMethod($mailer, $method))->class !== Mailer::class) {
                Effects::before(self::mailName(), Step::MAIL);

                return;
            }
        }
    }

    /** Wraps the function that Queue::enqueueUsing() calls to push a job. Its first argument is the job's payload. */
    public static function wrapPush(object $queue, callable $push): Closure
    {
        // If another method has called enqueueUsing(), $push may only collect the payload, as bulk() does on a Redis
        // cluster. Calling it later would lose the job.
        $caller = debug_backtrace(DEBUG_BACKTRACE_IGNORE_ARGS, 3)[2]['function'] ?? '';
        $mayWait = in_array($caller, ['push', 'later'], true);

        return static function (...$arguments) use ($queue, $push, $mayWait): mixed {
            $messages = self::following();
            $call = fn () => $push(...$arguments);

            return $messages === null ? $call() : $messages->push($queue, $arguments[0], $call, $mayWait);
        };
    }

    /** Returns the result of $send, which passes a message to a mail transport. */
    public function mail(Closure $send): mixed
    {
        $mail = new Step(Step::MAIL, self::mailName());
        $this->run->saveMarker($mail);

        return $this->send($mail, $send);
    }

    public function hasWaitingPushes(): bool
    {
        return $this->waiting !== [];
    }

    /**
     * Sends the pushes that waited for a commit.
     *
     * @throws Stopped if one fails. The app was told that the job is queued, so the event must be held.
     */
    public function pushWaiting(): void
    {
        $this->work->add();
        try {
            foreach (array_splice($this->waiting, 0) as [$job, $push]) {
                $this->send($job, $push);
            }
        } catch (Throwable $error) {
            throw Stopped::pushFailed($error);
        }
    }

    private function push(object $queue, mixed $payload, Closure $push, bool $mayWait): mixed
    {
        $fields = is_string($payload) ? (array) json_decode($payload, true) : [];
        $job = new Step(Step::JOB, self::jobName($fields));
        $database = $queue instanceof DatabaseQueue ? $queue->getDatabase() : null;
        if ($database !== null && ($this->run->covers($database) || $database->transactionLevel() > 0)) {
            return $this->changes->describeAs($job, $push); // The job is a row like any other.
        }

        $this->run->saveMarker($job);
        // A worker could start the job at once, and miss rows that the app believes to be saved.
        if ($mayWait && $this->run->hidesEarlierWrites()) {
            $this->waiting[] = [$job, $push];

            // A Redis job has its ID already. Other queues assign one only when they receive the job.
            return $fields['id'] ?? null;
        }

        return $this->send($job, $push);
    }

    private function send(Step $step, Closure $send): mixed
    {
        $this->work->add();
        $this->inProgress = true;
        try {
            $result = $send();
            $this->run->steps->end($step, Step::DONE);

            return $result;
        } catch (Throwable $error) {
            $this->listFailure($step, $error);
            $this->work->undo();
            $this->anyFailed = true;
            throw $error;
        } finally {
            $this->inProgress = false;
        }
    }

    /** Only an SMTP server's refusal, or a failure to connect to it, proves that nothing was sent. */
    private function listFailure(Step $step, Throwable $error): void
    {
        // Swift Mailer and Symfony word these alike. Both can also reconnect just after a mail has left.
        $reconnects = preg_match('/checkRestartThreshold|sendPerformed/', $error->getTraceAsString()) === 1;
        $message = $reconnects ? '' : $error->getMessage();
        if (preg_match('/^Expected response code \S+ but got code "([45]\d\d)"/', $message, $match)) {
            $this->run->steps->end($step, Step::REJECTED, "SMTP $match[1]");
        } elseif (preg_match('/^(Connection could not be established|Failed to authenticate on SMTP)/', $message)) {
            $this->run->steps->end($step, Step::NOT_SENT, 'no SMTP session');
        } else {
            $this->run->steps->end($step, Step::UNCERTAIN, class_basename(get_debug_type($error)));
        }
    }

    /** Returns the class of the notification or mailable that is being sent. */
    private static function mailName(): string
    {
        $source = CallStack::find(Mailable::class, 'send')['object']
            ?? CallStack::find(MailChannel::class, 'send')['args'][1]
            ?? null;

        return $source === null ? 'message' : get_debug_type($source);
    }

    /** Returns the class of a queued job. A job can choose its own display name, which may contain values. */
    private static function jobName(array $payload): string
    {
        $displayName = (string) ($payload['displayName'] ?? '');

        return class_exists($displayName, false)
            ? $displayName
            : $payload['data']['commandName'] ?? $payload['job'] ?? 'job';
    }
}
