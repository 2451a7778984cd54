# Builds the image from the sources: docker build --tag stateful-guardian .
# For another architecture, add --platform linux/amd64 or linux/arm64, which needs BuildKit. The compiler runs natively all the same.
# `make image` writes the same image without a container engine.
ARG RUST_IMAGE=rust:1.100.1-bookworm

# A builder that does not set BUILDPLATFORM, such as Docker without BuildKit, has to run on amd64.
FROM --platform=${BUILDPLATFORM:-linux/amd64} $RUST_IMAGE AS build
ARG TARGETARCH
# `dev` compiles faster, but is not for production.
ARG PROFILE=release
WORKDIR /source
COPY . .
# On arm64, Debian's libm.a for amd64 names its parts in the folder that they have on amd64.
RUN [ -e /usr/lib/x86_64-linux-gnu ] || ln -s /usr/x86_64-linux-gnu/lib /usr/lib/x86_64-linux-gnu
RUN ARCH=$TARGETARCH bash -ec '. release/cross.sh; make image'

# Nothing may be named /guardian, because guarded pods mount their volume there. Existing pod templates refer to /guardian-hook, so that
# path must not change.
FROM scratch
COPY --from=build /source/target/image/guardian /bin/guardian
COPY --from=build /source/target/image/guardian-hook /guardian-hook
USER 65532:65532
ENTRYPOINT ["/bin/guardian"]
