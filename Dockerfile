# syntax=docker/dockerfile:1
# Usher's image. One program is the webhook, the controller and the certificate agent.
#
#   make image
#   make release REGISTRY=…     for all architectures
#
# Each base is pinned by the digest of its multi-architecture index. Update tag and digest together;
# `docker buildx imagetools inspect IMAGE:TAG` prints the digest. Both bases need the same Debian
# release, because what the first builds runs in the second.
#
# These arguments replace the bases. Their defaults are in the FROM lines, because buildah 1.28 skips
# a stage that only an ARG's default names.
ARG BUILD_IMAGE
ARG RUNTIME_IMAGE

# Dependabot updates only the images that a FROM line spells out.
# hadolint ignore=DL3049
FROM docker.io/library/python:3.15.1-slim-trixie@sha256:533b0b2f9b5d46fd097091cf826f27902f1d6c3bca714b6dc74551356aa97a51 AS pinned-build
# hadolint ignore=DL3049
FROM gcr.io/distroless/cc-debian13:nonroot@sha256:e792ab3d241a468a4fd7519ddbbebe66b49b5f365771716ea688ad40b6c6f1c2 AS pinned-runtime

FROM ${BUILD_IMAGE:-pinned-build} AS build

ENV PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_NO_CACHE_DIR=1 PIP_ROOT_USER_ACTION=ignore

RUN python3.15 -m venv --without-pip --symlinks /opt/usher

WORKDIR /src

# Dependencies change rarely, so they get their own layer. With wheels only, installing them runs
# none of their code.
COPY requirements/runtime.txt requirements/
RUN python3.15 -m pip --python /opt/usher/bin/python install --quiet --no-compile --no-deps \
        --require-hashes --only-binary :all: --requirement requirements/runtime.txt

# The build tools stay in this stage.
COPY requirements/build.txt requirements/
RUN python3.15 -m pip install --quiet --no-deps --require-hashes --only-binary :all: \
        --requirement requirements/build.txt

COPY pyproject.toml README.md LICENSE kube_usher.py ./
COPY rules rules
COPY drain drain
COPY cluster cluster
COPY webhook webhook
COPY controller controller
COPY certs certs
COPY cli cli
COPY sdk sdk

# A fixed timestamp makes /opt/usher reproducible.
ARG SOURCE_DATE_EPOCH=0
ENV SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH}

RUN python3.15 -m pip wheel --quiet --no-deps --no-build-isolation --wheel-dir /tmp/wheels . \
    && python3.15 -m pip --python /opt/usher/bin/python install --quiet --no-compile --no-deps \
        /tmp/wheels/kube_usher-*.whl

# Compile bytecode now, because the file system is read-only at run time. Hash-based files contain no
# timestamps, and -f replaces the timestamped ones that pip left. Then remove all scripts but `usher`,
# and give every file the same modification time.
RUN /opt/usher/bin/python -m compileall -q -f --invalidation-mode unchecked-hash /opt/usher/lib \
    && find /opt/usher/bin -type f ! -name usher -delete \
    && find /opt/usher -exec touch --no-dereference --date "@${SOURCE_DATE_EPOCH}" {} +

FROM ${BUILD_IMAGE:-pinned-build} AS python

# Remove pip. The base has no bytecode for the standard library, which every process would otherwise
# compile and keep in memory.
RUN rm -r /usr/local/lib/python3.15/site-packages /usr/local/lib/python3.15/ensurepip \
    && python3.15 -B -m compileall -q -f --invalidation-mode unchecked-hash /usr/local/lib/python3.15

# This base has no shell, package manager or compiler.
FROM ${RUNTIME_IMAGE:-pinned-runtime}

ARG VERSION=0.17.0
ARG REVISION=unknown
LABEL org.opencontainers.image.title="usher" \
      org.opencontainers.image.description="Graceful, coordinated pod eviction for any Kubernetes cluster, and its enforcement." \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}" \
      org.opencontainers.image.base.name="gcr.io/distroless/cc-debian13:nonroot"

COPY --from=python /usr/local/bin/python3.15 /usr/local/bin/
COPY --from=python /usr/local/lib/libpython3.15.so.1.0 /usr/local/lib/
COPY --from=python /usr/local/lib/python3.15 /usr/local/lib/python3.15
# The base has the other libraries that Usher needs. Without this one, decimals are slow.
COPY --from=python /usr/lib/*/libmpdec.so.4 /usr/lib/
COPY --from=build /opt/usher /opt/usher

# A library needs HOME, and a cluster may assign a UID that has no home directory.
ENV PATH=/opt/usher/bin:/usr/local/bin:/usr/bin:/bin \
    HOME=/home/nonroot \
    PYTHONDONTWRITEBYTECODE=1 \
    PYTHONUNBUFFERED=1

# The base's "nonroot" user. The kubelet can verify runAsNonRoot only for a numeric user.
USER 65532:65532
WORKDIR /

# If a library is missing, the build fails instead of a pod.
RUN ["/opt/usher/bin/python", "-c", "import _decimal, ssl, zlib, cryptography.x509, uvloop"]

# The webhook's HTTPS port, then health and metrics of webhook, controller and certificate agent.
EXPOSE 9443 8080 8081 8082

# There is no HEALTHCHECK: the kubelet ignores it, and each command has its own probes.
ENTRYPOINT ["usher"]
CMD ["--help"]
