import { createServer } from 'node:http';
import { connect } from '@muster/sdk';

const server = createServer((_request, response) => response.end('3 orders')).listen(0);
await connect().services.register({ name: 'orders', server, check: { http: '/healthz', interval: '1s' } });
