"""Fixtures of `make test-kubernetes`: a real cluster, and a new namespace for each test."""

import os
import subprocess
import uuid

import pytest

from kubernetes import control_plane, downloads, images, sandbox
from kubernetes.cluster import Cluster, Release, Terminal

VOLUMES_PER_TEST = 12
EXPORT_KUBECONFIG = ("kubectl", "config", "view", "--minify", "--flatten")


def pytest_addoption(parser):
    parser.addoption("--context", help="use this cluster of KUBECONFIG instead of starting one; needs --registry")
    parser.addoption("--registry", help="where `docker push` puts the images for that cluster")
    parser.addoption("--image-profile", default="quick", help="the argument PROFILE of the Dockerfile")
    parser.addoption("--keep-cluster", action="store_true", help="leave the started cluster running")
    parser.addoption("--reuse-cluster", action="store_true", help="use the kept cluster with its images")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    for item in items:
        if item.path.parent == images.HERE:
            item.add_marker(pytest.mark.timeout(1800, func_only=True))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    for value in getattr(item, "funcargs", {}).values():
        if isinstance(value, Release) and report.failed and report.when == "call":
            report.sections.append((f"namespace {value.namespace}", value.describe()))
    return report


@pytest.fixture(scope="session")
def cluster(request, tmp_path_factory):
    options = request.config.option
    if options.context:
        if not options.registry:
            pytest.exit("--context needs --registry, from which that cluster can pull")
        kubeconfig = subprocess.check_output([*EXPORT_KUBECONFIG, "--context", options.context], text=True)
        images.build_and_push(options.registry, options.image_profile)
        yield Cluster(
            ("env", f"PATH={os.environ['PATH']}"), kubeconfig, options.registry, tmp_path_factory.mktemp("work")
        )
        return

    if lacking := sandbox.missing():
        pytest.exit(f"a test cluster needs {lacking}; or name a cluster of yours with --context and --registry")
    try:
        if not options.reuse_cluster:
            sandbox.stop()
            downloads.download()
            images.build_archives(options.image_profile)
            sandbox.start()
            control_plane.start_kubernetes()
        yield Cluster(
            (str(sandbox.ENTER),), sandbox.run(*EXPORT_KUBECONFIG), images.MANUAL_REGISTRY, sandbox.RUN / "work"
        )
    finally:
        if not (options.keep_cluster or options.reuse_cluster):
            sandbox.stop()


@pytest.fixture
def release(request, cluster):
    """A namespace without a release yet. A parameter names it, and so chooses how long DNS answers are cached."""
    name = getattr(request, "param", None)
    if not request.config.option.context:
        control_plane.add_volumes(VOLUMES_PER_TEST)
    elif name:
        pytest.skip("needs the name server of the test cluster")
    release = Release(cluster, name or f"nacos-core-test-{uuid.uuid4().hex[:8]}")
    yield release
    release.remove()


@pytest.fixture
def docker(request, cluster):
    """A terminal with a Docker engine that has the image `nacos-core`, and no containers or volumes."""
    if request.config.option.context:
        pytest.skip("needs the engine of the test cluster, because it restarts it")
    control_plane.start_docker()
    terminal = Terminal(cluster, f"docker-{uuid.uuid4().hex[:8]}")
    yield terminal
    control_plane.start_docker()
    terminal.type("""
        docker ps --all --quiet | xargs --no-run-if-empty docker rm --force
        docker volume prune --all --force
        docker network prune --force
    """)
