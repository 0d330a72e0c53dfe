<?php

// The API that CurlTest calls. It reports the request's method in a header, and responds with the status in the query.

declare(strict_types=1);

header("Method: {$_SERVER['REQUEST_METHOD']}");
header('Location: /?status=404', true, (int) ($_GET['status'] ?? 200));
