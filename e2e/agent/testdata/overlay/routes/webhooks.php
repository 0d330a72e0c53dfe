<?php

use App\Http\Controllers\EventController;
use App\Http\Middleware\OnResponse;
use Illuminate\Support\Facades\Route;

Route::post('stripe/webhook', EventController::class)->middleware(OnResponse::class);
Route::get('subscribe', fn () => (new App\Event('page', request('object')))->run('check, then insert'));
Route::post('subscribe', EventController::class);
Route::post('form', fn () => request('order'));
