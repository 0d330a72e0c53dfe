<?php

declare(strict_types=1);

namespace Oncegate\Agent\Effects;

use Stringable;

/**
 * The HTTP method that a curl handle's options select. curl itself reports the method only after a request.
 *
 * See https://curl.se/libcurl/c/curl_easy_setopt.html.
 */
final class CurlMethod
{
    /** The value of CURLOPT_CUSTOMREQUEST, which overrides the other options. */
    private string $custom = '';
    private string $implied = 'GET';

    /** Returns the method after $options, a map from CURLOPT constants to values, have been set in order. */
    public function with(array $options): self
    {
        $method = clone $this;
        foreach ($options as $option => $value) {
            if ($option === CURLOPT_CUSTOMREQUEST) {
                $method->custom = is_string($value) || $value instanceof Stringable ? (string) $value : '';
            }
            $method->implied = match ($option) {
                CURLOPT_POSTFIELDS => 'POST',
                CURLOPT_POST => $value ? 'POST' : 'GET',
                CURLOPT_PUT, CURLOPT_UPLOAD => $value ? 'PUT' : 'GET',
                CURLOPT_HTTPGET => $value ? 'GET' : $method->implied,
                CURLOPT_NOBODY => $value ? 'HEAD' : str_replace('HEAD', 'GET', $method->implied),
                default => $method->implied,
            };
        }

        return $method;
    }

    public function name(): string
    {
        // For FTP and IMAP, the custom request is a command whose arguments may be private.
        return explode(' ', $this->custom)[0] ?: $this->implied;
    }
}
