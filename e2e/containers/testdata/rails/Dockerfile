# The parts of Rails 8's Dockerfile that matter to oncegate.
FROM localhost/ruby
WORKDIR /rails
ENV RAILS_ENV=production HOME=/home/rails
RUN install -d -o 1000 -g 1000 /home/rails /rails/log /rails/storage /rails/tmp && install -d -m 1777 /tmp
COPY --chown=1000:1000 . .
USER 1000:1000
ENTRYPOINT ["/rails/bin/docker-entrypoint"]
EXPOSE 80
CMD ["./bin/thrust", "./bin/rails", "server"]
