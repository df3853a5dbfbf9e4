# Stand-ins for the base images, so that the test cluster needs no registry. The context is a minimal Debian.
# During a build, /cache has the certificate authorities of the machine, and /opt/rust its Rust.
FROM scratch AS python
COPY . /
COPY --from=cpython . /usr/local
ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin \
    CARGO_HOME=/cache/cargo CARGO_TARGET_DIR=/cache/target CARGO_HTTP_CAINFO=/cache/authorities.pem \
    NODE_EXTRA_CA_CERTS=/cache/authorities.pem NPM_CONFIG_CACHE=/cache/npm
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates
COPY <<END /etc/pip.conf
[global]
cert = /cache/authorities.pem
cache-dir = /cache/pip
END
CMD ["python3"]

FROM python AS rust
RUN mkdir /usr/local/cargo /usr/local/rustup && ln -s /opt/rust/bin /usr/local/cargo/bin

FROM scratch AS pause
COPY --from=programs catatonit /pause
USER 65535:65535
ENTRYPOINT ["/pause", "-P"]
