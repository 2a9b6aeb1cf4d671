// A service. At SIGTERM it tells its callers, finishes its requests and deregisters.
import { connect } from '@muster/sdk';

const muster = connect();

async function answer(request) {
  return Response.json({ ordered: await request.text(), by: process.pid });
}

const server = Bun.serve({ port: 0, fetch: answer });
await muster.services.register({ name: 'orders', server });
