FROM localhost/base
COPY app /app
RUN mkdir vendor && echo "<?php require_once '/app/bootstrap/autoload.php';" >vendor/autoload.php && sed -i 's/^require /require_once /' bootstrap/app.php
