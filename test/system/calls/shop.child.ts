/**
 * An instance of a service as people write them: a server of Node's that registers. Many programs close their server, or their
 * client, as soon as they are told to stop: so does this one with the argument `server` or `client`.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@muster/sdk';

const muster = connect();

/** Each takes between 5 and 300 ms. */
const server = createServer(async (request, response) => {
  request.resume();
  await delay(5 + Math.random() * 295);
  response.end(String(process.pid));
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const [, , closes] = process.argv;
if (closes === 'server') process.on('SIGTERM', () => server.close(() => process.exit(0)));
if (closes === 'client') process.on('SIGTERM', () => muster.close().then(() => process.exit(0)));
// The lease outlasts the tests, so that callers must notice a killed instance without the registry.
await muster.services.register({ name: 'shop', server, ttl: '5m' });
console.log(Object(server.address()).port);
