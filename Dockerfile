# The image of Klamm: docker build --tag klamm .
# See docs/install/containers.md.

FROM docker.io/library/rust:1.95-bookworm AS manifests
COPY . /source
RUN /source/packaging/image/stub-sources /source /manifests

FROM docker.io/library/rust:1.95-bookworm AS build
RUN apt-get update \
 && apt-get install -y --no-install-recommends busybox ca-certificates curl libgssapi-krb5-2 netcat-openbsd procps tzdata
WORKDIR /source
# The default is one release build. `--build-arg PGO=true` compiles twice, for profile-guided optimization with LTO.
ARG PGO=false

# This layer compiles the external crates of the binary and of xtask, and depends only on the manifests.
# Cargo trusts modification times, and the real sources can be older than the compiled stubs, so the layer cleans our crates.
# A profile-guided build compiles every crate with its own flags, so it has no use for the release build here.
COPY --from=manifests /manifests .
RUN cargo fetch --locked --target host-tuple \
 && cargo build --locked --package xtask && cargo clean --workspace \
 && if [ "$PGO" = false ]; then \
        cargo build --locked --release --package klamm && cargo clean --release --workspace; \
    fi

# Each build gets only the files that it needs, so that a change of the manual or of the image's files does not repeat it.
# The binary uses no workspace member outside `crates`, so those members can remain stubs.
COPY crates crates
RUN if [ "$PGO" = false ]; then \
        cargo build --locked --release --package klamm && mv target/release/klamm /klamm; \
    fi
COPY packaging/homebrew packaging/homebrew
COPY tests/certificates tests/certificates
COPY xtask xtask
RUN if [ "$PGO" != false ]; then \
        rustup component add llvm-tools \
        && cargo run --locked --package xtask -- dist --pgo binary && mv target/dist/klamm /klamm && rm -r target/pgo; \
    fi

COPY . .
RUN cargo xtask dist licenses \
 && packaging/image/assemble-root /klamm /image target/dist/THIRD-PARTY-LICENSES

# packaging/image/build runs this stage with a directory in place of `build`.
FROM scratch
COPY --from=build /image /
LABEL org.opencontainers.image.title="Klamm" \
      org.opencontainers.image.description="A replacement for Apache Kafka, Kafka Connect and ZooKeeper"
ENV PATH=/usr/local/bin:/usr/bin:/opt/kafka/bin LANG=C.UTF-8
# The replay cache of Kerberos, so that a read-only root needs only /tmp.
ENV KRB5RCACHEDIR=/tmp
# Numeric, so that Kubernetes can verify runAsNonRoot. Any other id works too.
USER 1000:1000
WORKDIR /var/lib/kafka
# The paths of Apache's, Confluent's and ZooKeeper's images. Compose keeps an anonymous volume only if the new image declares it too.
VOLUME ["/var/lib/kafka/data", "/var/lib/zookeeper/data", "/var/lib/zookeeper/log", "/data", "/datalog"]
EXPOSE 9092
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s CMD ["klamm", "container", "health"]
# No ENTRYPOINT: tutorials and Testcontainers replace the whole command.
CMD ["/etc/kafka/docker/run"]
