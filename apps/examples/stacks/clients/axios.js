import { connect } from '@muster/sdk';
import axios from 'axios';

const muster = connect();
muster.install();

export async function order(item) {
  const { data } = await axios.post('http://orders.muster/orders', { item });
  return data;
}
