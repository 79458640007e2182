# Builds the Gesta image, which contains one static binary. See docs/operations/docker.md.
#
#   docker build -f deploy/docker/Dockerfile --build-arg VERSION="$(tools/version)" -t gesta .
#
# To build the replacement for Chief of State (docs/migration/chief-of-state.md):
#
#   docker build -f deploy/docker/Dockerfile --target chief-of-state -t gesta-chief-of-state .
#
# For Goethe (docs/migration/goethe.md) or BKES (docs/migration/bkes.md), use --target goethe or --target bkes. For
# Committed (docs/migration/committed.md), use --target committed.

FROM --platform=$BUILDPLATFORM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=unknown
ARG TARGETOS
ARG TARGETARCH
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -tags grpcnotrace -ldflags "-s -w -X main.version=$VERSION" -o /out/gesta ./cmd/gesta
# A new volume inherits the ownership of its mount point in the image.
RUN mkdir /out/data
# COPY preserves a directory's mode only if it copies the directory's parent.
RUN mkdir -p -m 1777 /out/root/tmp

FROM scratch AS node
ARG VERSION=unknown
LABEL org.opencontainers.image.title="Gesta" \
      org.opencontainers.image.description="An event-sourcing database in one binary" \
      org.opencontainers.image.source="https://github.com/gesta-db/gesta" \
      org.opencontainers.image.documentation="https://github.com/gesta-db/gesta/tree/main/docs" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION"
# Public CA certificates for outbound connections, for example to a trace collector.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build --chown=65532:65532 --chmod=0700 /out/data /data
COPY --from=build /out/root /
COPY --from=build /out/gesta /gesta

# Only /data and /tmp must be writable. The user is numeric so that Kubernetes can verify runAsNonRoot.
USER 65532:65532
VOLUME /data /tmp
# Listen on all interfaces. Without TLS, the node refuses to start and names the required settings.
ENV GESTA_DATA=/data \
    GESTA_GRPC=:7070 \
    GESTA_HTTP=:7080
# 7070 gRPC, 7080 HTTP, 7090 peers
EXPOSE 7070 7080 7090
# The check uses gRPC, so it fails while the node waits for peers. With TLS, set GESTA_TLS_CA, and set GESTA_ADDR to a
# name in the certificate.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["/gesta", "status", "--timeout", "4s"]
# Graceful shutdown takes up to drain_timeout (15 s). Run the container with --stop-timeout 30.
STOPSIGNAL SIGTERM

# Arguments from existing Chief of State deployments, such as "run", are ignored.
FROM node AS chief-of-state
# Only Chief of State's ports are reachable from outside the container.
ENV GESTA_GRPC=127.0.0.1:7070 \
    GESTA_HTTP=127.0.0.1:7080
# 9000 gRPC, 9001 HTTP, 8558 probes
EXPOSE 9000 9001 8558
ENTRYPOINT ["/gesta", "as", "chief-of-state"]

FROM node AS goethe
# Use the same volume path as the original image.
COPY --from=build --chown=65532:65532 --chmod=0700 /out/data /var/lib/goethe
VOLUME /var/lib/goethe
ENV GESTA_DATA=/var/lib/goethe/data \
    GESTA_GRPC=127.0.0.1:7070 \
    GESTA_HTTP=127.0.0.1:7080
# 1337 gRPC, 5000 metrics
EXPOSE 1337 5000
ENTRYPOINT ["/gesta", "as", "goethe"]

FROM node AS bkes
ENV GESTA_GRPC=127.0.0.1:7070 \
    GESTA_HTTP=127.0.0.1:7080
EXPOSE 50030
ENTRYPOINT ["/gesta", "as", "bkes"]

FROM node AS committed
ENV GESTA_GRPC=127.0.0.1:7070 \
    GESTA_HTTP=127.0.0.1:7080
# 8080 HTTP API, 9022 peers
EXPOSE 8080 9022
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["/gesta", "as", "committed", "healthcheck"]
ENTRYPOINT ["/gesta", "as", "committed"]

FROM node
ENV GESTA_LOG_FORMAT=json
ENTRYPOINT ["/gesta"]
CMD ["serve"]
