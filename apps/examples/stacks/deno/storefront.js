// Passes each request on to an instance of orders.
import { connect } from '@muster/sdk';

const muster = connect();
muster.install();

async function forward(request) {
  const { pathname, search } = new URL(request.url);
  try {
    return await fetch(`http://orders.muster${pathname}${search}`, request);
  } catch (error) {
    return new Response((error.cause ?? error).message, { status: 502 });
  }
}

const server = Deno.serve({ port: 0 }, forward);
await muster.services.register({ name: 'storefront', server });
