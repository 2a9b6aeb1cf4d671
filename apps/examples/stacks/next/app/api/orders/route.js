import { MusterError } from '@muster/sdk';
import { muster } from '../../../lib/muster.js';

export async function POST(request) {
  try {
    const response = await muster.fetch('http://orders.muster/orders', {
      method: 'POST',
      body: await request.text(),
    });
    return new Response(response.body, { status: response.status });
  } catch (error) {
    if (error instanceof MusterError) return Response.json({ code: error.code }, { status: 503 });
    throw error;
  }
}
