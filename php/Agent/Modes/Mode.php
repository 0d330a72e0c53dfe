<?php

declare(strict_types=1);

namespace Oncegate\Agent\Modes;

use Closure;
use Oncegate\Agent\Queries\GuardedPdo;
use Oncegate\Agent\Queries\Sql;

/** The way in which a Run keeps its Marker in step with the handler's changes: Tracker or Transaction. */
interface Mode
{
    /** Returns a phrase that explains why the statement is an external effect, or null if it is not. */
    public function externalEffectOf(Sql $sql, GuardedPdo $pdo): ?string;

    /** Reports whether $pdo is the marker's connection. */
    public function follows(GuardedPdo $pdo): bool;

    /** Runs a statement on the marker's connection. GuardedPdo::guard() describes $execute and the result. */
    public function execute(GuardedPdo $pdo, Sql $sql, Closure $execute): mixed;

    /** Saves the marker as partial, because an effect is about to happen. Throws if the effect must not happen. */
    public function beforeExternalEffect(): void;

    /** Reports whether the app has a transaction of its own open. */
    public function inAppTransaction(): bool;

    /** Ends a successful run. It sets the marker to done with $result, or deletes the marker if $result is null. */
    public function commit(?string $result): void;
}
