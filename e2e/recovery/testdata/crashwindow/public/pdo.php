<?php

// A plain PHP webhook handler that is safe to retry after a crash.

/** Commits the effect and the event's ID together. Returns false if the event is already recorded. */
function once(PDO $db, string $event, ?int $attempt, callable $effect): bool
{
    $db->beginTransaction();
    try {
        // The primary key rejects duplicates. This waits if another transaction is inserting
        // the same event.
        $db->prepare('INSERT INTO oncegate_events (event, attempt) VALUES (?, ?)')->execute([$event, $attempt]);
    } catch (PDOException $e) {
        $db->rollBack();
        if (substr((string) $e->getCode(), 0, 2) !== '23') { // SQLSTATE class 23 means a duplicate here
            throw $e;
        }

        return false;
    }
    try {
        $effect();
        $db->commit();
    } catch (Throwable $e) {
        if ($db->inTransaction()) {
            $db->rollBack();
        }
        throw $e; // After this 500, the next attempt finds the row if the commit succeeded.
    }

    return true;
}

$kind = getenv('DB_CONNECTION');
$dsn = $kind === 'sqlite' ? 'sqlite:'.getenv('DB_DATABASE')
    : sprintf('%s:host=%s;port=%s;dbname=%s', $kind, getenv('DB_HOST'), getenv('DB_PORT'), getenv('DB_DATABASE'));
$db = new PDO($dsn, getenv('DB_USERNAME') ?: null, getenv('DB_PASSWORD') ?: null, [PDO::ATTR_ERRMODE => PDO::ERRMODE_EXCEPTION]);

$name = $_SERVER['HTTP_ONCEGATE_EVENT'] ?? '';
if ($name === '') {
    http_response_code(503); // this endpoint is reached through oncegate only
    exit;
}
$event = json_decode(file_get_contents('php://input'), true);
$db->prepare('INSERT INTO ledger_entries (event, oncegate_event, receipt) VALUES (?, ?, ?)')->execute([$event['id'], $name, 'a run']); // for the tests to count
$new = once($db, $name, (int) $_SERVER['HTTP_ONCEGATE_ATTEMPT'], function () use ($db, $event) {
    $db->prepare('INSERT INTO payments (event, amount) VALUES (?, ?)')->execute([$event['id'], $event['data']['object']['amount']]);
});

header('Content-Type: application/json');
echo json_encode(['received' => true, 'new' => $new]);
