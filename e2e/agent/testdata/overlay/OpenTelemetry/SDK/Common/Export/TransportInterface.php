<?php

namespace OpenTelemetry\SDK\Common\Export;

/** Has the name of the interface through which OpenTelemetry exports, because Debian does not package the SDK. */
interface TransportInterface
{
}
