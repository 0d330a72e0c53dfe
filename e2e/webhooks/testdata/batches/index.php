<?php
// Receives batches at /PROVIDER/NAME, and appends the IDs of their events to the file PROVIDER-NAME.

function verify(string $signature, string $header): void
{
    if (!hash_equals($signature, $_SERVER[$header] ?? '')) {
        http_response_code(401);
        exit;
    }
}

if ($_SERVER['REQUEST_METHOD'] !== 'POST') {
    exit;
}

$secret = getenv('SECRET');
$url = getenv('SITE') . $_SERVER['REQUEST_URI'];
$body = file_get_contents('php://input');
[, $provider, $name] = explode('/', $_SERVER['REQUEST_URI']);

if (strlen($body) !== (int) $_SERVER['CONTENT_LENGTH']) {
    http_response_code(400);
    exit;
}

switch ($provider) {
    case 'gocardless':
        verify(hash_hmac('sha256', $body, $secret), 'HTTP_WEBHOOK_SIGNATURE');
        $events = json_decode($body)->events;
        break;
    case 'hubspot':
        $signed = 'POST' . $url . $body . $_SERVER['HTTP_X_HUBSPOT_REQUEST_TIMESTAMP'];
        verify(base64_encode(hash_hmac('sha256', $signed, $secret, true)), 'HTTP_X_HUBSPOT_SIGNATURE_V3');
        verify(hash('sha256', $secret . $body), 'HTTP_X_HUBSPOT_SIGNATURE');
        $events = json_decode($body);
        break;
    case 'mandrill':
        $signed = $url . 'mandrill_events' . $_POST['mandrill_events'];
        verify(base64_encode(hash_hmac('sha1', $signed, $secret, true)), 'HTTP_X_MANDRILL_SIGNATURE');
        $events = json_decode($_POST['mandrill_events']);
        break;
}

file_put_contents(__DIR__ . "/$provider-$name", implode(' ', array_column($events, 'id')) . ' ', FILE_APPEND);
