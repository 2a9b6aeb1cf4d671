name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # The tests take etcd 3.4, Chromium and other programs from Debian 12, and build more with Go.
      image: golang:1.27-bookworm
      # Tests kill process trees, whose orphans need an init. Chromium needs the shared memory.
      options: --init --shm-size=1g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version-file: .nvmrc
          package-manager-cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Let Debian's Maven fetch the current one
        env:
          MAVEN: 3.10.3
        run: |
          apt-get update && apt-get install -y --no-install-recommends maven
          cd /opt
          mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:2.8:copy \
            "-Dartifact=org.apache.maven:apache-maven:$MAVEN:tar.gz:bin" -DoutputDirectory=.
          tar -xzf "apache-maven-$MAVEN-bin.tar.gz"
          echo "/opt/apache-maven-$MAVEN/bin" >> "$GITHUB_PATH"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          environment-name: python
          create-args: python=3.15
      - name: Put that Python first on the path
        run: echo "$MAMBA_ROOT_PREFIX/envs/python/bin" >> "$GITHUB_PATH"
      - name: Let Git read a checkout that another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
