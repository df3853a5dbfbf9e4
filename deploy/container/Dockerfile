# docker build -t nacos-core -f deploy/container/Dockerfile .
FROM rust:1.100-slim-trixie AS rust

FROM python:3.15-slim-trixie AS build
RUN apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev libldap-dev libsasl2-dev
COPY --from=rust /usr/local/cargo /usr/local/cargo
COPY --from=rust /usr/local/rustup /usr/local/rustup
ENV RUSTUP_HOME=/usr/local/rustup PATH=/usr/local/cargo/bin:$PATH
WORKDIR /source
COPY . .
# PROFILE=quick compiles faster, for trials
ARG PROFILE=release
RUN python3 -m venv /opt/nacos-core \
    && /opt/nacos-core/bin/pip install --no-cache-dir --config-settings "build-args=--locked --profile $PROFILE" \
        '.[dns,schema,mysql,otel,tls,oidc,ldap]' \
    && /opt/nacos-core/bin/pip uninstall --yes pip

FROM python:3.15-slim-trixie
# curl: health checks of compose files for Nacos call it. Group 0: OpenShift runs containers as any user of that group.
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl libldap2 libldap-common \
    && rm -rf /var/lib/apt/lists/* \
    && python3 -m pip uninstall --yes pip \
    && install -d -o 10001 -g 0 -m 770 /home/nacos/data
COPY --from=build /opt/nacos-core /opt/nacos-core
ENV PATH=/opt/nacos-core/bin:/usr/local/bin:/usr/bin:/bin \
    NACOS_CORE_HOST=0.0.0.0 \
    NACOS_CORE_DATA=/home/nacos/data
USER 10001:10001
WORKDIR /home/nacos
VOLUME /home/nacos/data
EXPOSE 8848 9848 9849
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 \
    CMD ["python3", "-m", "nacos_core.container.health"]
# Blocked, a SIGTERM during the start of Python waits for its handler. Otherwise the kernel would drop it.
ENTRYPOINT ["env", "--block-signal=TERM", "python3", "-m", "nacos_core.container"]
