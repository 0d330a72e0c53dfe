<?php

namespace Aws\Sqs;

use Illuminate\Support\Facades\DB;

/**
 * A fake SQS client for Laravel's SQS driver. Each receive is counted and hides the message
 * for one second. Only the latest receipt handle is valid.
 */
class SqsClient
{
    public function sendMessage(array $call)
    {
        $sent = DB::selectOne("INSERT INTO sqs (body, visible_at) VALUES (?, now() + ? * interval '1s') RETURNING id", [$call['MessageBody'], $call['DelaySeconds'] ?? 0]);

        return collect(['MessageId' => $sent->id]);
    }

    public function sendMessageBatch(array $call)
    {
        $send = fn ($entry) => ['Id' => $entry['Id'], 'MessageId' => $this->sendMessage($entry)['MessageId']];

        return collect(['Successful' => array_map($send, $call['Entries']), 'Failed' => []]);
    }

    public function receiveMessage(array $call)
    {
        $row = DB::selectOne("UPDATE sqs SET receives = receives + 1, visible_at = now() + interval '1s'
            WHERE id = (SELECT id FROM sqs WHERE visible_at <= now() ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING *");

        return collect(['Messages' => $row ? [[
            'MessageId' => $row->id, 'ReceiptHandle' => "$row->id/$row->receives", 'Body' => $row->body,
            'Attributes' => ['ApproximateReceiveCount' => $row->receives],
        ]] : null]);
    }

    public function changeMessageVisibility(array $call)
    {
        throw_unless(is_int($seconds = $call['VisibilityTimeout']) && $seconds >= 0 && $seconds <= 43200, 'InvalidParameterValue');
        DB::update("UPDATE sqs SET visible_at = now() + ? * interval '1s' WHERE id = ? AND receives = ?", [$seconds, ...explode('/', $call['ReceiptHandle'])]);
    }

    public function deleteMessage(array $call)
    {
        DB::delete('DELETE FROM sqs WHERE id = ? AND receives = ?', explode('/', $call['ReceiptHandle']));
    }

    /** Counts hidden messages too, so that workers wait for them. */
    public function getQueueAttributes(array $call)
    {
        return collect(['Attributes' => [
            'ApproximateNumberOfMessages' => DB::table('sqs')->count(),
            'ApproximateNumberOfMessagesDelayed' => 0,
            'ApproximateNumberOfMessagesNotVisible' => 0,
        ]]);
    }
}
