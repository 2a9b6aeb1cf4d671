packages:
  - packages/*
  - apps/*
  - openapi
  - test
# What runs the packages: the dependency `node`, whatever Node installs it.
nodeVersion: 26.15.1
allowBuilds:
  node: true
  lmdb: true
  msgpackr-extract: false
  "@bufbuild/buf": false
  protobufjs: false
onlyBuiltDependencies:
  - node
  - lmdb
overrides:
  # Its install script reports each installation to a third party. The viewer itself does not use it.
  swagger-ui-dist>@scarf/scarf: "-"
