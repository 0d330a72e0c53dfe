# Debian 12 with Go, Node.js and the servers that "make test-all" and "make lint" need.
# The build context is the scripts directory.
FROM golang:1.27-bookworm AS go
FROM mambaorg/micromamba:2 AS micromamba

FROM node:26-bookworm

COPY --from=go /usr/local/go /usr/local/go
ENV PATH=/usr/local/go/bin:$PATH

# The long tests download MySQL and other servers from conda-forge.
COPY --from=micromamba /bin/micromamba /usr/local/bin/micromamba

COPY test-servers /usr/local/bin/test-servers
RUN test-servers php-codesniffer

# The mounted repository belongs to the host's user, but the tests run as root.
RUN git config --system --add safe.directory '*'
