<?php

declare(strict_types=1);

namespace Oncegate\Agent\Queries;

use PDO;
use PDOException;
use PDOStatement;

/** A prepared statement that lets the agent inspect its SQL before each execution. See GuardedPdo::guard(). */
final class GuardedStatement extends PDOStatement
{
    private function __construct(private GuardedPdo $pdo)
    {
    }

    public function execute(?array $params = null): bool
    {
        return $this->pdo->guard($this->queryString, fn () => $this->executeOrReset($params), $this) ?? true;
    }

    private function executeOrReset(?array $params): bool
    {
        try {
            return parent::execute($params);
        } catch (PDOException $error) {
            // SQLite cannot commit until a statement that found the database locked is reset or freed. This one may
            // not be freed soon, because the exception's trace refers to it through the arguments of guard().
            if ($this->pdo->getAttribute(PDO::ATTR_DRIVER_NAME) === 'sqlite') {
                $this->closeCursor();
            }

            throw $error;
        }
    }
}
