<?php
// Runs a handler for any method, or shows a page. A header names the handler, because HEAD gets no body.
function respond(?string $handler): never
{
    if ($handler === null) {
        exit('a page');
    }
    header("Ran: $handler");
    exit('ran');
}
