/**
 * A small example service. It serves HTTP, registers itself, calls a peer service by name and shuts down gracefully. It
 * logs JSON lines to standard output.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect, type Duration } from '@muster/sdk';

const { values: flags } = parseArgs({
  options: {
    name: { type: 'string', default: 'orders' },
    id: { type: 'string', default: `sample-${process.pid}` },
    muster: { type: 'string', default: 'http://127.0.0.1:2379' },
    /** Another service whose instances it keeps in view and calls. */
    peer: { type: 'string' },
    zone: { type: 'string', default: 'a' },
    lane: { type: 'string' },
    version: { type: 'string', default: '1.0.0' },
    /** It answers one in so many calls of its peers with 500. */
    'fail-every': { type: 'string' },
    /** Milliseconds between its calls. */
    pause: { type: 'string', default: '1000' },
    ttl: { type: 'string', default: '5s' },
    /** How long it stays, marked draining, when it is told to stop. */
    linger: { type: 'string', default: '0s' },
  },
});

function say(message: string, fields: Readonly<Record<string, unknown>> = {}): void {
  console.log(
    JSON.stringify({ time: new Date().toISOString(), service: flags.name, msg: message, ...fields }),
  );
}

// If `npm start` is killed, its samples stop too.
process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));

const muster = connect({
  endpoints: flags.muster,
  clientName: `sample-${flags.name}`,
  logger: { info: say, warn: (message, fields) => say(message, { level: 'warn', ...fields }) },
});
const peers = flags.peer === undefined ? undefined : await muster.services.discover(flags.peer);

let served = 0;
const server = createServer((request, response) => {
  if (request.url === '/work') {
    response.statusCode = ++served % Number(flags['fail-every']) === 0 ? 500 : 200;
    return void setTimeout(() => response.end(), 5 + 20 * Math.random());
  }
  const body = {
    service: flags.name,
    instance: flags.id,
    pid: process.pid,
    peers: peers?.instances.map(({ service, id, url, status }) => ({ service, id, url, status })),
  };
  response.writeHead(200, { 'content-type': 'application/json', connection: 'close' });
  response.end(`${JSON.stringify(body)}\n`);
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const { port } = server.address() as AddressInfo;

await muster.services.register({
  name: flags.name,
  id: flags.id,
  zone: flags.zone,
  ...(flags.lane && { lane: flags.lane }),
  url: `http://127.0.0.1:${port}/`,
  address: '127.0.0.1',
  port,
  version: flags.version,
  metadata: { pid: String(process.pid), startedAt: new Date().toISOString() },
  ttl: flags.ttl as Duration,
  health: () => (server.listening ? 'passing' : 'critical'),
  shutdown: {
    linger: flags.linger as Duration,
    stop: () => new Promise((resolve) => server.close(() => resolve())),
  },
});
say('serving', { instance: flags.id, port });

// The samples start together, and a call before the peer's start would count as an error.
while (peers?.instances.length === 0) await sleep(100);
while (peers && server.listening) {
  await muster
    .fetch(`http://${flags.peer}.muster/work`, { method: 'POST' })
    .then((response) => response.arrayBuffer())
    .catch((error) => say('a call failed', { level: 'warn', error: String(error) }));
  await sleep(Number(flags.pause));
}
