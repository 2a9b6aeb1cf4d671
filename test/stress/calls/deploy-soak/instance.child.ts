/** An instance of `web` over HTTP and of `orders` over gRPC. It leaves its stop to the SDK, and prints a line when it has registered. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { serveGrpc } from '../../../interop/adapters/xds-callers.ts';
import { followSettings } from './settings.ts';

const [id = '', host = ''] = process.argv.slice(2);
const muster = connect();
const { services } = muster;
const settings = await followSettings(muster);
const server = createServer(async (request, response) => {
  request.resume();
  await sleep(Math.random() * settings.value.delayMs);
  response.end(id);
}).listen(0, host);
await once(server, 'listening');
const grpc = await serveGrpc(id, host);
// The guide's retry is left out, because it would hide an outdated list, and Traefik 3.7.1 logs no retries.
const tags = ['traefik.enable=true', 'traefik.http.routers.web.rule=PathPrefix(`/`)'];
await services.register({ name: 'web', id, server, tags });
await services.register({
  name: 'orders',
  id,
  url: `http://${host}:${grpc.port}`,
  shutdown: { stop: grpc.stop },
});
console.log('registered');
