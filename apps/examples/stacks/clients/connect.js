import { createConnectTransport } from '@connectrpc/connect-node';
import { connect } from '@muster/sdk';

const muster = connect();

/** Pass this to `createClient`, with the service that Buf has generated. */
export const transport = createConnectTransport({
  baseUrl: 'http://greeter.muster',
  httpVersion: '1.1',
  nodeOptions: { agent: muster.agent },
});
