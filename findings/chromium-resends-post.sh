#!/bin/sh
# Chromium 156 sends a POST again, without telling the page, if a reused connection closes before the response.
#
# RFC 9110, 9.2.2, advises against retrying a method that is not idempotent, and notes that some clients take this risk
# for connections that may have been closed as idle. Here the server has read the whole request, and closes a second
# later. The script needs Debian 12, whose packages it unpacks.
#
# Seen, for one call of `fetch` each:
#   new connection: received 1, fetch failed
#   reused connection: received 2, fetch got 200
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
version=156.0.8078.159-1~deb12u1
pinned="chromium=$version chromium-common=$version"
missing=$(apt-get install -s --no-install-recommends $pinned | awk '/^Inst/ && $2 !~ /^chromium/ { print $2 }')
apt-get download -qq $pinned $missing 2>/dev/null
for package in *.deb; do dpkg-deb -x "$package" unpacked; done
cat >check.mjs <<'JS'
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

async function listen(serve) {
  const server = createServer(serve);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${server.address().port}/`;
}
// Each case has its own server, and so its own connections. The first POST gets no response.
const received = { new: 0, reused: 0 };
const serverFor = (name) =>
  listen(async (request, response) => {
    await text(request);
    if (request.method === 'POST' && ++received[name] === 1) return sleep(1000).then(() => request.socket.destroy());
    response.setHeader('access-control-allow-origin', '*').end();
  });
const urls = { new: await serverFor('new'), reused: await serverFor('reused') };
const page = `<script type="module">
  const post = (url) => fetch(url, { method: 'POST', body: 'v' }).then(({ status }) => 'got ' + status, () => 'failed');
  const seen = { new: await post('${urls.new}') };
  await (await fetch('${urls.reused}')).text();
  seen.reused = await post('${urls.reused}');
  fetch('/', { method: 'POST', body: JSON.stringify(seen) });
</script>`;
const site = await listen(async (request, response) => {
  if (request.method === 'GET') return response.setHeader('content-type', 'text/html').end(page);
  for (const [name, outcome] of Object.entries(JSON.parse(await text(request))))
    console.log(`${name} connection: received ${received[name]}, fetch ${outcome}`);
  chromium.kill();
});
const flags = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking', '--user-data-dir=profile'];
const chromium = spawn('unpacked/usr/lib/chromium/chromium', [...flags, site], { stdio: 'ignore', timeout: 60_000 });
await once(chromium, 'exit');
process.exit();
JS

seen=$(LD_LIBRARY_PATH=$(echo "$dir"/unpacked/usr/lib/*-linux-*) node check.mjs)
echo "$seen"
[ "$seen" = "$(printf 'new connection: received 1, fetch failed\nreused connection: received 2, fetch got 200')" ] || {
  echo 'Chromium behaves otherwise now' >&2
  exit 1
}
