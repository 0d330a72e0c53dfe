<?php

// These functions detect writes through Laravel's File facade. Hooks cannot modify the facade's class, because
// Laravel loads it too early. However, that class calls PHP's file functions by their unqualified names, so PHP
// looks for them in this namespace first. This file must not declare strict_types, because Laravel relies on
// arguments being converted.

namespace Illuminate\Filesystem;

use Oncegate\Agent\Effects\Effects;

function file_put_contents(...$arguments)
{
    Effects::beforeFileChange();

    return \file_put_contents(...$arguments);
}

function copy(...$arguments)
{
    Effects::beforeFileChange();

    return \copy(...$arguments);
}

function rename(...$arguments)
{
    Effects::beforeFileChange();

    return \rename(...$arguments);
}

function unlink(...$arguments)
{
    Effects::beforeFileChange();

    return \unlink(...$arguments);
}
