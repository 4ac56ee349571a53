# Build it in the repository's root: docker build -f deploy/Dockerfile -t telegraft .
FROM rust:1-trixie AS build
WORKDIR /source
# The copy includes `.git`, from which the build takes the revision for its reports. The final image has only the program.
COPY . .
# Optimises all crates, as in the release archives. Nobody waits for this build.
RUN RUSTFLAGS='-C opt-level=2' cargo install --locked --path . --root /installed

# `--hosts` needs a shell in the image.
FROM debian:trixie-slim
COPY --from=build /installed/bin/telegraft /usr/local/bin/telegraft
# `bench` and `stress` write their results into the working directory.
RUN install -d -o 2500 -g 2500 /work
WORKDIR /work
USER 2500:2500
ENTRYPOINT ["telegraft"]
