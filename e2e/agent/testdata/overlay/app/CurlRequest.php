<?php

namespace App;

/** Wraps each of curl's functions in a method, as some SDKs do. */
class CurlRequest
{
    private $handle;

    public function __construct()
    {
        $this->handle = curl_init();
    }

    public function set($option, $value)
    {
        return curl_setopt($this->handle, $option, $value);
    }

    public function send()
    {
        return curl_exec($this->handle);
    }
}
