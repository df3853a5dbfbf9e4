# The applications of the tests: the official clients for Java and Python, and the client of this package.
ARG SERVER_IMAGE
FROM ${SERVER_IMAGE} AS server

FROM python:3.15-slim-trixie
RUN mkdir -p /usr/share/man/man1 && apt-get update \
    && apt-get install -y --no-install-recommends openjdk-25-jre-headless curl
COPY python/requirements-3.txt /clients/python/
RUN python3 -m venv /clients/official && /clients/official/bin/pip install --no-deps -r /clients/python/requirements-3.txt
COPY . /clients/
COPY --from=server /opt/nacos-core /opt/nacos-core
USER 10001:10001
ENTRYPOINT ["sleep", "infinity"]
