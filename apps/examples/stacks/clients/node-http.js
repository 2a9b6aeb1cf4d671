import { once } from 'node:events';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { connect } from '@muster/sdk';

const muster = connect();

export async function order(item) {
  const sent = request('http://orders.muster/orders', { method: 'POST', agent: muster.agent });
  const [response] = await once(sent.end(JSON.stringify({ item })), 'response');
  return text(response);
}
