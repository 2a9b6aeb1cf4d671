#!/bin/sh
# Node 22.12.0 and 24.21.0: `import 'node:http'` loads all of undici, `require('node:http')` does not.
#
# A module that imports a built-in one gets a copy of each of its exports, so each getter runs. `http.WebSocket` is such a
# getter, and it lives in undici: a program that never opens a WebSocket nor calls `fetch` pays for both at its start (some
# 80 ms of CPU where the bare runtime takes 40). Node 20 has no such export.
#
# Seen:
#   20.19.0 require: -, import: -
#   22.12.0 require: -, import: undici
#   24.21.0 require: -, import: undici
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
loaded='console.log(process.moduleLoadList.some((name) => name.endsWith("deps/undici/undici")) ? "undici" : "-");'
echo "require('node:http'); $loaded" >by-require.cjs
echo "import { createServer } from 'node:http'; $loaded" >by-import.mjs

seen=
for version in 20.19.0 22.12.0 24.21.0; do
  npm install --silent --no-save --no-audit --no-fund "node@$version"
  node=node_modules/node/bin/node
  seen="$seen$version require: $($node by-require.cjs), import: $($node by-import.mjs)
"
done
printf '%s' "$seen"
[ "$seen" = "20.19.0 require: -, import: -
22.12.0 require: -, import: undici
24.21.0 require: -, import: undici
" ] || {
  echo 'Node behaves otherwise now' >&2
  exit 1
}
