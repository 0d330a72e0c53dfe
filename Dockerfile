# The image contains a static binary, CA certificates, the PHP files, the licenses and a
# state directory.
#
#   docker build --build-arg VERSION=0.1.0 .
#
# Docker needs BuildKit for this file. With an older Docker, install docker-buildx and set
# DOCKER_BUILDKIT=1.
#
# For a reproducible build, pin the Go image by digest and fix the file times (buildah's
# --timestamp, or BuildKit's SOURCE_DATE_EPOCH with rewrite-timestamp). To cross-compile, pass
# --platform linux/amd64,linux/arm64.

# Any image with Go, a shell and CA certificates can replace this one, through buildah's --from
# or BuildKit's --build-context.
FROM --platform=$BUILDPLATFORM golang:1.27 AS go
WORKDIR /src

FROM go AS files
COPY php php
COPY scripts/copy-php scripts/
RUN mkdir -p /out/state && mkdir -m 700 /out/state/oncegate && sh scripts/copy-php /out/php
COPY LICENSE THIRD_PARTY_LICENSES /out/doc/
RUN chmod -R u=rwX,go=rX /out/doc

FROM go AS build
ARG TARGETOS TARGETARCH VERSION
# Set GOPROXY to download modules from a mirror.
ARG GOPROXY
COPY . .
RUN GOOS=$TARGETOS GOARCH=$TARGETARCH sh scripts/build /out/oncegate

FROM scratch
ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.title="oncegate" \
	org.opencontainers.image.description="Stops duplicate webhooks, without changing your code" \
	org.opencontainers.image.licenses="Apache-2.0" \
	org.opencontainers.image.version="$VERSION" \
	org.opencontainers.image.revision="$REVISION"
COPY --from=files /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
# The wrapper for Laravel's queue workers, and the agent.
COPY --from=files /out/php /usr/share/oncegate
COPY --from=files /out/doc /usr/share/doc/oncegate
# COPY keeps the mode only of the directories inside its source.
COPY --from=files --chown=65532:65532 /out/state /var/lib
COPY --from=build /out/oncegate /usr/bin/oncegate
# The proxy and health listeners accept connections from outside the container. The admin
# listener stays on 127.0.0.1. The image has no /tmp, so SQLite and the demo write their
# temporary files to the state directory.
ENV PATH=/usr/bin \
	ONCEGATE_LISTEN=:8080 \
	ONCEGATE_HEALTH=:9180 \
	STATE_DIRECTORY=/var/lib/oncegate \
	TMPDIR=/var/lib/oncegate
USER 65532:65532
VOLUME /var/lib/oncegate
EXPOSE 8080 9180
# Kubernetes ignores HEALTHCHECK and uses the pod's probes.
HEALTHCHECK --interval=10s --timeout=6s --start-period=30s CMD ["/usr/bin/oncegate", "healthcheck"]
ENTRYPOINT ["/usr/bin/oncegate"]
CMD ["serve", "--config", "/etc/oncegate/oncegate.yaml"]
