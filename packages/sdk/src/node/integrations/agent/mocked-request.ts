/** Lets msw and nock mock a request of `node:http` by its service's name. `mocks/mock-relay.ts` explains the relay. */
import http, { type ClientRequest, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import type { AgentWithAddRequest } from '../../process/private-names.ts';
import { connectToRelay, type Forward } from '../mocks/mock-relay.ts';
import type { AgentCallOptions } from './agent-call.ts';
import { retarget } from './request-head.ts';

/** Starts the real call. */
type Start = (request: ClientRequest, path: string) => void;

/** This is taken before a test replaces it. */
const { ClientRequest: RealRequest } = http;

/** For msw 3 and nock 15, which mock sockets: gives the request one that leads to a relay. */
export function requestPastMocks(
  request: ClientRequest,
  options: AgentCallOptions,
  url: string,
  start: Start,
): void {
  retarget(request, url);
  const agent = new http.Agent() as AgentWithAddRequest;
  agent.createConnection = (_, done) =>
    void connectToRelay(forwardTo(start), (socket) => done?.(null, socket));
  agent.addRequest(request, options);
}

/** For msw 2 and nock 14, which replace a request's agent and ask it for a socket if no mock answers. */
export function connectPastMocks(start: Start): Socket {
  return connectToRelay(forwardTo(start));
}

function forwardTo(start: Start): Forward {
  return (incoming, path, signal) =>
    new Promise((resolve, reject) => {
      const agent = { keepAlive: true, addRequest: (request: ClientRequest) => start(request, path) };
      const { method, rawHeaders: headers } = incoming;
      const request = new RealRequest({
        method,
        path,
        headers,
        signal,
        agent: agent as unknown as AgentWithAddRequest,
      });
      const answered = (response: IncomingMessage, body: Readable) => {
        const { statusCode, statusMessage, rawHeaders } = response;
        resolve({ status: statusCode as number, statusText: statusMessage, headers: rawHeaders, body });
      };
      request.on('error', reject).once('response', (response) => answered(response, response));
      request.once('upgrade', (response, socket, head) => {
        socket.unshift(head);
        answered(response, socket);
      });
      if (incoming.headers.upgrade) request.end();
      else incoming.pipe(request);
    });
}
