FROM localhost/base
COPY heroku-php-nginx /bin
COPY . .
USER www-data
ENV HOME=/tmp
