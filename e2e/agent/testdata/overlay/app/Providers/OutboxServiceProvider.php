<?php

namespace App\Providers;

use App\Event;
use Illuminate\Mail\Events\MessageSent;
use Illuminate\Support\ServiceProvider;

/** Chooses the mail server, Redis prefix and database by host, and records sent receipts. */
class OutboxServiceProvider extends ServiceProvider
{
    public function boot(): void
    {
        if (($_SERVER['HTTP_HOST'] ?? '') === 'tenant.example') {
            config(['mail.mailers.smtp.port' => (int) env('TENANT_MAIL_PORT'), 'database.redis.options.prefix' => 'tenant:']);
        }
        if (($_SERVER['HTTP_HOST'] ?? '') === 'separate.example') {
            config(['database.default' => 'separate', 'database.connections.separate' => ['url' => env('SEPARATE_DB_URL')]]);
        }
        $this->app['events']->listen(function (MessageSent $sent) {
            if (isset($sent->data['receiptFor'])) {
                (new Event($sent->data['receiptFor'], ''))->write('sent');
            }
        });
    }
}
