<?php

namespace Twilio\Http;

/** Stands in for the client of Twilio's SDK, which Debian does not package. Both call curl by its global names. */
class CurlClient
{
    public function request(string $method, string $url, ?string $user = null, ?string $password = null): Response
    {
        $handle = \curl_init($url);
        \curl_setopt($handle, CURLOPT_CUSTOMREQUEST, $method);
        \curl_exec($handle);

        return new Response($password === 'wrong' ? 401 : 200);
    }
}
