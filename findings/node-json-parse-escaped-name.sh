#!/bin/sh
# Node 24.21.0: `JSON.parse` can return the wrong name for a member that is written with an escape.
#
# The result depends on what the process has parsed before. If an earlier object had a name with a backslash, and the
# later name's source text begins with those characters, the earlier name is returned. PHP escapes slashes, and Python
# everything beyond ASCII, so such names occur in the metadata of instances. Node 22.24.0 and 26.15.1 are right.
# Node tracks this as nodejs/node#63785.
#
# Seen, for the second of two texts:
#   22.24.0: team/name
#   24.21.0: team\/nam
#   26.15.1: team/name
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat >names.js <<'JS'
const earlier = JSON.parse(String.raw`{"team\\/nam":1}`);
const later = JSON.parse(String.raw`{"team\/name":2}`);
console.log(`${process.versions.node}: ${Object.keys(later)}`);
JS

seen=$(for version in 22.24.0 24.21.0 26.15.1; do
  npm install --silent --prefix "$version" "node@$version" >&2
  "$version/node_modules/node/bin/node" names.js
done)
printf '%s\n' "$seen"
[ "$seen" = "$(printf '%s\n' '22.24.0: team/name' '24.21.0: team\/nam' '26.15.1: team/name')" ] || {
  echo 'Node behaves otherwise now' >&2
  exit 1
}
