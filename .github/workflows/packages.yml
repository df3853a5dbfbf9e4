# Builds and checks the packages and the container image, attaches them to the run, and attests their origin.
# It uploads nothing to a package index or a registry.
name: packages
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  # As on the machine of a maintainer, so that the next jobs test the very files of a release.
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/setup-python@v6
        with:
          python-version: |
            3.14
            3.15
      - run: sudo apt-get update && sudo apt-get install --yes gcc-mingw-w64-x86-64-win32
      - run: make rust-targets release-all
      - uses: actions/upload-artifact@v4
        with: { name: packages, path: dist, if-no-files-found: error }

  # Pip chooses the native wheel of each system. Each job also checks the wheel for any platform.
  wheel:
    needs: packages
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel, windows-2025]
        python: ["3.14", "3.15"]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v5
        with: { name: packages, path: dist }
      - uses: actions/setup-python@v6
        with: { python-version: "${{ matrix.python }}" }
      - run: python build_backend/check_wheel.py dist --test --python ${{ matrix.python }}

  musl-wheel:
    needs: packages
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        python: ["3.14", "3.15"]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v5
        with: { name: packages, path: dist }
      - run: >-
          docker run --rm --volume "$PWD:/source:ro" --workdir /source python:${{ matrix.python }}-alpine
          python build_backend/check_wheel.py dist --test --python ${{ matrix.python }}

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - run: docker build --tag nacos-core --file deploy/container/Dockerfile .
      - name: Check the image
        run: |
          docker run --detach --name node --network none --env MODE=standalone \
            --env NACOS_CORE_AUTH=off --env NACOS_CORE_INSECURE=on nacos-core
          trap 'docker logs node' EXIT
          timeout 60 sh -c 'until docker exec node python3 -m nacos_core.container.health; do sleep 1; done'
          docker exec node nacos-core config set greeting hello
          test "$(docker exec node nacos-core config get greeting)" = hello
      - run: docker save nacos-core | gzip >nacos-core.tar.gz
      - uses: actions/upload-artifact@v4
        with: { name: "image-${{ runner.arch }}", path: nacos-core.tar.gz, if-no-files-found: error }

  # The wheel for any platform on Windows, against a node of the Linux wheel in WSL.
  windows:
    needs: packages
    strategy:
      fail-fast: false
      matrix:
        python: ["3.14", "3.15"]
    runs-on: windows-2025
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v5
        with: { name: packages, path: dist }
      - uses: actions/setup-python@v6
        with: { python-version: "${{ matrix.python }}" }
      - uses: Vampire/setup-wsl@v6
        with: { distribution: Ubuntu-24.04, additional-packages: python3-venv }
      - name: Install the node
        shell: wsl-bash {0}
        run: | # the Python of this Ubuntu is too old, so uv fetches one
          python3 -m venv /opt/uv && /opt/uv/bin/pip install uv
          /opt/uv/bin/uv venv --seed --python ${{ matrix.python }} /opt/node
          /opt/node/bin/pip install dist/*manylinux*_x86_64.whl
      - run: python -m pip install dist/*-py3-none-any.whl --requirement tests/windows/requirements.txt
      - name: Test the client and the commands
        env:
          MSYS_NO_PATHCONV: "1" # the paths are those of Linux
          NACOS_TEST_WINDOWS_NODE: 127.0.0.1:8848
        run: |
          wsl --exec env NACOS_CORE_ADMIN_PASSWORD=only-for-tests \
            /opt/node/bin/nacos-core --auth on --data /opt/node/data >node.log 2>&1 &
          trap 'wsl --shutdown; cat node.log' EXIT
          curl --silent --show-error --retry 60 --retry-delay 1 --retry-all-errors --fail \
            "http://$NACOS_TEST_WINDOWS_NODE/nacos/v1/console/health/readiness"
          python -m pytest -c tests/windows/windows.ini tests/windows

  # The only job that may sign. It runs no code of the project, and signs only files that have passed all checks.
  attestation:
    needs: [checks, packages, wheel, musl-wheel, image, windows]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v5
        with: { path: results }
      - uses: actions/attest-build-provenance@v3
        with: { subject-path: "results/*/*" }
