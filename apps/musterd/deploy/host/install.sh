#!/bin/sh
# Installs and starts the member that this folder describes. Run it as root on its host, as often as you like:
# it installs renewed certificates, and keeps the program, the settings and the data that are there.
set -eu
umask 022
folder=$(cd "$(dirname "$0")" && pwd)
program=/opt/muster/node_modules/musterd/dist/musterd.js

fail() {
  echo "$1" >&2
  exit 1
}

[ "$(id -u)" = 0 ] || fail "This needs root: sudo $0"
[ -d /run/systemd/system ] || fail 'This host does not run systemd.'
[ -x /usr/bin/node ] || fail 'Install Node 26 or newer, with npm, as /usr/bin/node.'

if ! /usr/bin/node "$program" cluster --help >/dev/null 2>&1; then
  for tarball in "$folder"/musterd-*.tgz; do :; done
  [ -f "$tarball" ] || fail "Copy musterd-*.tgz into $folder. \`npm run release\` makes it in a clone of Muster."
  npm install --prefix /opt/muster --ignore-scripts --no-audit --no-fund --loglevel=error "$tarball" >/dev/null
fi
[ -e /usr/local/bin/musterd ] || ln -sf "$program" /usr/local/bin/musterd

# This creates the user muster, installs the certificates, /etc/etcd.env and the unit, and starts it.
exec /usr/bin/node "$program" cluster install "$folder" "$@"
