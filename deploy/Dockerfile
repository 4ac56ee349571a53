# Build it in the repository's root: docker build -f deploy/Dockerfile -t telegraft .
FROM rust:1-trixie AS build
WORKDIR /source
COPY . .
RUN cargo install --locked --path . --root /installed

# `--hosts` needs a shell in the image.
FROM debian:trixie-slim
COPY --from=build /installed/bin/telegraft /usr/local/bin/telegraft
USER 2500:2500
ENTRYPOINT ["telegraft"]
