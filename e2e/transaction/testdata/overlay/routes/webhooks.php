<?php

use App\Http\Controllers\EventController;
use Illuminate\Support\Facades\Route;

Route::post('stripe/webhook', EventController::class);
