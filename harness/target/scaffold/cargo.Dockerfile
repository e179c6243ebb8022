# Builds the store for cartwheel's tests. Both stages have the same release of Debian, because the
# program needs the C library with which it was linked.
FROM rust:1-bookworm AS build
WORKDIR /source
COPY . .
RUN cargo build --release --workspace --manifest-path [[.Manifest]] --bin [[.Program]] --target-dir /target

# If the program needs further libraries, such as libssl3, install them in this stage.
FROM debian:bookworm-slim
COPY --from=build /target/release/[[.Program]] /usr/local/bin/
# Stack traces let a hunt tell one crash from another.
ENV RUST_BACKTRACE=1
CMD ["[[.Program]]"]
