<?php

// A minimal Laravel app with the agent, which AgentTest runs in PHP's built-in web server.

declare(strict_types=1);

use Illuminate\Config\Repository;
use Illuminate\Database\DatabaseServiceProvider;
use Illuminate\Foundation\Application;
use Illuminate\Foundation\Bootstrap\BootProviders;
use Illuminate\Foundation\Http\Events\RequestHandled;
use Illuminate\Http\Request;
use Illuminate\Http\Response;

define('ONCEGATE_KEY_FILE', getenv('KEY_FILE'));
require __DIR__ . '/../agent.php';
require is_dir(__DIR__ . '/../vendor') ? __DIR__ . '/../vendor/autoload.php' : 'Illuminate/autoload.php';

$app = new Application();
$app->instance('config', new Repository(json_decode(getenv('APP_CONFIG'), true)));
$app->instance('request', $request = Request::capture());
$app->register(DatabaseServiceProvider::class);
$app->bootstrapWith([BootProviders::class]);

$app['db']->table('entries')->insert(['name' => 'payment']);
// This is the response of an app whose exception handler returns 200.
$response = (new Response('ok'))->withException(new DomainException());
$app['events']->dispatch(new RequestHandled($request, $response));
$response->send();
