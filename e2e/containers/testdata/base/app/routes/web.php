<?php

use App\Models\Payment;
use Illuminate\Support\Facades\Route;

Route::get('/', fn () => 'shop');
Route::get('account', fn () => redirect('login'));
Route::get('link', fn () => url('cart'));
Route::get('address', fn () => request()->ip());
Route::get('payments', fn () => Payment::pluck('event'));
Route::get('payments/{event}', fn ($event) => (string) Payment::where('event', $event)->count());
