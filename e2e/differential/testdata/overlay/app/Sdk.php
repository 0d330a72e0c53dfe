<?php

namespace App\Sdk;

/** Calls curl directly, as many SDKs do. It reuses one handle, and receives the response in a private method. */
class Carrier
{
    private \CurlHandle $handle;
    private string $body;

    public function __construct()
    {
        $this->handle = curl_init();
        curl_setopt($this->handle, CURLOPT_WRITEFUNCTION, [$this, 'receive']);
        // PHP converts the option back to a number, because this file does not declare strict_types.
        curl_setopt($this->handle, (string) CURLOPT_FAILONERROR, true);
    }

    public function get(string $path): string
    {
        return $this->send([CURLOPT_URL => api($path), CURLOPT_HTTPGET => true]);
    }

    public function post(string $path, array $fields): string
    {
        return $this->send([CURLOPT_URL => api($path), CURLOPT_POSTFIELDS => json_encode($fields)]);
    }

    private function send(array $options): string
    {
        $this->body = '';
        curl_setopt_array($this->handle, $options);

        return curl_exec($this->handle) ? $this->body : throw new \RuntimeException('error '.curl_errno($this->handle));
    }

    private function receive(\CurlHandle $handle, string $chunk): int
    {
        $this->body .= $chunk;

        return strlen($chunk);
    }
}
