/**
 * One instance of every service, each with a client and a server of its own: `host.child.ts NUMBER`. It prints the servers' ports when
 * all have registered, and leaves its stop to the SDK.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { SERVICES, type Settings, settingsSchema } from './settings.ts';

const HANG_MS = 1500;
/** Even a sound instance fails some of its calls. */
const ERROR_SHARE = 0.005;

function chooseStatus({ harm }: Settings, { method }: IncomingMessage): number {
  if (harm === 'denies') return 401;
  if (harm === 'fails' || (harm === 'fails-one-operation' && method === 'POST')) return 500;
  return Math.random() < (harm === 'fails-half' ? 0.5 : ERROR_SHARE) ? 500 : 200;
}

async function serve(name: string): Promise<number> {
  const muster = connect();
  const settings = await muster.config(name, settingsSchema);
  const server = createServer(async (request, response) => {
    const { value } = settings;
    await sleep(value.harm === 'hangs' ? HANG_MS : Math.random() * 20);
    response.writeHead(chooseStatus(value, request), { 'content-type': 'application/json' }).end('{}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await muster.services.register({ name, id: `${name}-${process.argv[2]}`, server });
  return (server.address() as AddressInfo).port;
}

console.log(`ports ${await Promise.all(SERVICES.map(serve))}`);
