/**
 * A small example service. It serves HTTP, registers itself, calls a peer service by name and shuts down gracefully. Its
 * id, zone and version come from the variables that `musterd up` sets.
 */
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect, type Duration } from '@muster/sdk';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** Another service whose instances it keeps in view and calls. */
    peer: { type: 'string' },
    /** It answers one in so many calls of its peers with 500. */
    'fail-every': { type: 'string' },
    /** Milliseconds between its calls. */
    pause: { type: 'string', default: '1000' },
    /** How long it stays, marked draining, when it is told to stop. */
    linger: { type: 'string', default: '0s' },
  },
});
const [name = 'orders'] = positionals;

const muster = connect({ clientName: `sample-${name}` });
const peers = flags.peer === undefined ? undefined : await muster.services.discover(flags.peer);

let served = 0;
const server = createServer((request, response) => {
  if (request.url === '/work') {
    response.statusCode = ++served % Number(flags['fail-every']) === 0 ? 500 : 200;
    return void setTimeout(() => response.end(), 5 + 20 * Math.random());
  }
  const body = {
    service: name,
    instance: process.env.MUSTER_ID,
    pid: process.pid,
    peers: peers?.instances.map(({ service, id, url, status }) => ({ service, id, url, status })),
  };
  response.writeHead(200, { 'content-type': 'application/json', connection: 'close' });
  response.end(`${JSON.stringify(body)}\n`);
}).listen(0, '127.0.0.1');

await muster.services.register({
  name,
  server,
  metadata: { pid: String(process.pid), startedAt: new Date().toISOString() },
  shutdown: { linger: flags.linger as Duration },
});
console.log('serving');

while (peers && server.listening) {
  await muster
    .fetch(`http://${flags.peer}.muster/work`, { method: 'POST' })
    .then((response) => response.arrayBuffer())
    .catch((error) => server.listening && console.log(`a call failed: ${error.message}`));
  await sleep(Number(flags.pause));
}
