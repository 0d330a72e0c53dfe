<?php

namespace Twilio\Http;

/** Stands in for the response of Twilio's SDK, which does not implement PSR-7. */
class Response
{
    public function __construct(private int $status)
    {
    }

    public function getStatusCode(): int
    {
        return $this->status;
    }
}
