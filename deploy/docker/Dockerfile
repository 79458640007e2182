# The image of Gesta: one static binary and nothing else. How to use it: docs/operations/docker.md
#
#   docker build -f deploy/docker/Dockerfile --build-arg VERSION="$(git describe --tags --always)" -t gesta .
#
# The same, to run in the place of Chief of State (docs/migration/chief-of-state.md):
#
#   docker build -f deploy/docker/Dockerfile --target chief-of-state -t gesta-chief-of-state .
#
# Or in that of Goethe (docs/migration/goethe.md) or BKES (docs/migration/bkes.md): --target goethe, --target bkes

FROM --platform=$BUILDPLATFORM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=unknown
ARG TARGETOS
ARG TARGETARCH
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags "-s -w -X main.version=$VERSION" -o /out/gesta ./cmd/gesta
# A volume begins with what the image has in its place: with the owner, that is.
RUN mkdir /out/data

FROM scratch AS node
ARG VERSION=unknown
LABEL org.opencontainers.image.title="Gesta" \
      org.opencontainers.image.description="An event-sourcing database in one binary" \
      org.opencontainers.image.source="https://github.com/gesta-db/gesta" \
      org.opencontainers.image.documentation="https://github.com/gesta-db/gesta/tree/main/docs" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION"
# Public authorities, for what the node itself calls: a collector of traces.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build --chown=65532:65532 --chmod=0700 /out/data /data
COPY --from=build /out/gesta /gesta

# All that is written goes to /data: the rest may be read-only. Numbers, so that Kubernetes can see that it is not root.
USER 65532:65532
VOLUME /data
# A container that listens to itself alone is of no use. Without certificates the node refuses that, and says what to set.
ENV GESTA_DATA=/data \
    GESTA_GRPC=:7070 \
    GESTA_HTTP=:7080
# 7070 gRPC, 7080 HTTP, 7090 the other nodes
EXPOSE 7070 7080 7090
# Healthy is who answers gRPC, which a node that waits for the others does not yet. With certificates it needs GESTA_ADDR, a name that is in them, and GESTA_TLS_CA.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["/gesta", "status", "--timeout", "4s"]
# The drain: at most drain_timeout, 15 s. Let docker wait longer: --stop-timeout 30.
STOPSIGNAL SIGTERM

# Arguments that deployments of Chief of State give, such as "run", mean nothing.
FROM node AS chief-of-state
# Only the original's ports are for others.
ENV GESTA_GRPC=127.0.0.1:7070 \
    GESTA_HTTP=127.0.0.1:7080
# 9000 gRPC, 9001 HTTP, 8558 probes
EXPOSE 9000 9001 8558
ENTRYPOINT ["/gesta", "as", "chief-of-state"]

FROM node AS goethe
# The volume is where the original's is.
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

FROM node
ENV GESTA_LOG_FORMAT=json
ENTRYPOINT ["/gesta"]
CMD ["serve"]
