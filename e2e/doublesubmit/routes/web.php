<?php

use App\Models\Payment;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\Route;

Route::get('/', fn () => 'shop');
Route::get('checkout', fn () => '<form method="post" enctype="multipart/form-data">'.csrf_field().'<input name="course"></form>');
Route::get('orders/{order}', fn () => session('status', 'no news'));

Route::post('checkout', function (Request $request) {
    $order = Payment::create(['event' => $request->input('course'), 'amount' => 4900]);
    // Simulate a slow payment by waiting until the test creates this file.
    while (! file_exists(storage_path('payment-confirmed'))) {
        usleep(10000);
    }

    return redirect("orders/$order->id")->with('status', "thank you for order $order->id");
});
