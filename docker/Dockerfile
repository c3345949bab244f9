# One image with every program: hyps, hyps-hub, hyps-manager, hyps-voter, hyps-worker, hyps-gateway,
# and the broker they talk through. What a container does is its command; see deploy/compose.yaml.
#
#   docker build -f docker/Dockerfile -t hyps .
#
# It is based on Debian 13, or on 12 with `--build-arg DEBIAN=bookworm`.
# `--build-arg FFMPEG=yes` adds ffmpeg for cameras,
# and `--build-arg ETCD=yes` adds etcd for three control nodes.
# Needs no BuildKit. `--target runtime` stops before the compiler: docker/Dockerfile.prebuilt puts
# programs on top that are compiled already.

ARG DEBIAN=trixie
ARG BASE=debian
FROM ${BASE}:${DEBIAN}-slim AS runtime
COPY deploy/install.sh /usr/local/share/hyps/install.sh
ARG FFMPEG=no
ARG ETCD=no
RUN /usr/local/share/hyps/install.sh run \
    && apt-get install --yes --quiet=2 --no-install-recommends libnss-mdns \
    && if [ "$FFMPEG" = yes ]; then apt-get install --yes --quiet=2 --no-install-recommends ffmpeg; fi \
    && if [ "$ETCD" = yes ]; then apt-get install --yes --quiet=2 --no-install-recommends etcd-server; fi \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt /var/cache/debconf/*-old /var/log/* \
    && useradd --system --uid 10001 --home-dir /var/lib/hyps --create-home --skel /var/empty hyps
COPY deploy/mosquitto.conf /etc/hyps/mosquitto.conf
COPY docker/hyps docker/mosquitto /usr/local/sbin/
COPY docker/nsswitch.conf /etc/nsswitch.conf
COPY docker/health /usr/local/bin/hyps-health
COPY docker/join /usr/local/bin/hyps-join
COPY docker/setup /usr/local/bin/hyps-setup
COPY docker/start /usr/local/bin/hyps-start
COPY models /usr/local/share/hyps/models
COPY page/www /usr/local/share/hyps/page
ENV HYPS_DATA_FOLDER=/var/lib/hyps/hub HYPS_CACHE_DIR=/var/lib/hyps/cache XDG_CACHE_HOME=/var/lib/hyps/cache
USER hyps
WORKDIR /var/lib/hyps
# A volume's folder must exist, and belong to the user, before the volume covers it.
RUN mkdir broker hub cache
CMD ["hyps", "--help"]

FROM debian:${DEBIAN}-slim AS build
COPY deploy/install.sh /src/deploy/install.sh
RUN /src/deploy/install.sh build && rm -rf /var/lib/apt/lists/*
COPY CMakeLists.txt CMakePresets.json /src/
COPY deploy/spdx.sh /src/deploy/spdx.sh
COPY deploy/compiler /src/deploy/compiler
COPY common /src/common
COPY services /src/services
COPY page/www /src/page/www
WORKDIR /src
RUN cmake --preset release -DHYPS_TESTS=OFF -DHYPS_BENCH=OFF \
    && cmake --build --preset release \
    && cmake --install build/release --prefix /programs --strip

FROM runtime
COPY --from=build /programs/bin/ /usr/local/bin/
COPY --from=build /programs/share/hyps/hyps.spdx /usr/local/share/hyps/
