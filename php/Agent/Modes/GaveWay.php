<?php

declare(strict_types=1);

namespace Oncegate\Agent\Modes;

use Error;

/**
 * Stops a Transaction that competes with another request for a lock. It is not an Exception, so that most of the
 * app's catch blocks ignore it. The message is safe to log.
 */
final class GaveWay extends Error
{
    public function __construct()
    {
        parent::__construct('another request has a lock that it needs; if this keeps happening, use "agent: track"');
    }
}
