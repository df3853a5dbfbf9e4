# Stand-ins for the base images, so that the test cluster needs no registry. The context is a minimal Debian.
# During a build, /cache has the certificate authorities of the machine, and /opt/rust its Rust.
FROM scratch AS debian
COPY . /
COPY <<END /etc/pip.conf
[global]
cert = /cache/authorities.pem
cache-dir = /cache/pip
END
CMD ["bash"]

FROM debian AS rust
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates gcc libc6-dev
ENV PATH=/opt/rust/bin:/usr/local/bin:/usr/sbin:/usr/bin \
    CARGO_HOME=/cache/cargo CARGO_TARGET_DIR=/cache/target CARGO_HTTP_CAINFO=/cache/authorities.pem \
    NODE_EXTRA_CA_CERTS=/cache/authorities.pem NPM_CONFIG_CACHE=/cache/npm

FROM scratch AS pause
COPY --from=programs catatonit /pause
USER 65535:65535
ENTRYPOINT ["/pause", "-P"]
