import proxy from '@fastify/http-proxy';
import { connect } from '@muster/sdk';
import Fastify from 'fastify';

const muster = connect();

export const gateway = Fastify().register(proxy, {
  upstream: 'http://orders.muster',
  undici: muster.dispatcher,
  // WebSockets do not go through undici, so they need the agent.
  websocket: true,
  wsClientOptions: { agent: muster.agent },
});
