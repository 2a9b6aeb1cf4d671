import { connection } from 'next/server';
import { muster } from '../../lib/muster.js';

export default async function Cart() {
  // The page is rendered for each request, and not by `next build`, where no registry runs.
  await connection();
  const response = await muster.fetch('http://orders.muster/cart');
  return <p>{await response.text()}</p>;
}
