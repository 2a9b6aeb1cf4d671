import { connect } from '@muster/sdk';
import got from 'got';

const muster = connect();
const orders = got.extend({
  prefixUrl: 'http://orders.muster',
  agent: { http: muster.agent, https: muster.agent },
});

export const order = (item) => orders.post('orders', { json: { item } }).text();
