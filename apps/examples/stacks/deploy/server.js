import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { connect } from '@muster/sdk';

const server = createServer(async (_request, response) => {
  response.write('working\n');
  await setTimeout(2500);
  response.end('done\n');
}).listen(0);

await connect().services.register({ name: 'reports', server });
