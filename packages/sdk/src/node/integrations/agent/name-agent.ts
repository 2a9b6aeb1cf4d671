/** Routes requests of `node:http` and `node:https` by service name: `muster.agent`, and Node's global agents. */
import http, { type ClientRequest } from 'node:http';
import https from 'node:https';
import type { Scheme } from '@muster/calls';
import { parseService } from '../../calls/service-names.ts';
import {
  type AgentWithAddRequest,
  areAgentsMocked,
  areSocketsMocked,
  isFromHttps,
} from '../../process/private-names.ts';
import type { Integration, StartCall } from '../integration.ts';
import { AgentCall, type AgentCallOptions } from './agent-call.ts';
import { connectPastMocks, requestPastMocks } from './mocked-request.ts';

/** Starts a request if it names a service, and returns whether it did. */
type Interceptor = (request: ClientRequest, options: AgentCallOptions) => boolean;

/** A request for a forward proxy has its whole URL as its path. */
const ABSOLUTE_FORM = /^(https?:)\/\/([^/?#]*)(.*)$/is;

/** Returns what starts the real call, at once or when no mock has answered. */
function createSender(start: StartCall, service: string, scheme: Scheme, options: AgentCallOptions) {
  return (request: ClientRequest, path: string): void => {
    const own = scheme === 'https' ? { ...options, ...https.globalAgent.options } : options;
    const call = new AgentCall(request, own as AgentCallOptions, scheme, path);
    start(service, call);
    call.waitIfUnconnected();
  };
}

function createInterceptor(start: StartCall): Interceptor {
  /** Consecutive requests often share a host, which is then parsed only once. */
  let last: { readonly host: string; readonly service: string | undefined } | undefined;
  return (request, options) => {
    if (options.socketPath) return false;
    let { protocol, host, path } = request;
    // axios and Node send a request to `HTTP_PROXY`, which would look the service's name up in DNS.
    const proxied = path[0] === '/' ? null : ABSOLUTE_FORM.exec(path);
    if (proxied && parseService(`${proxied[1]}//${proxied[2]}`) !== undefined) {
      [, protocol = '', host = '', path = ''] = proxied;
      path = path.replace(/^\/?/, '/');
    }
    if (host !== last?.host) last = { host, service: parseService(`http://${host}`)?.toLowerCase() };
    const { service } = last;
    if (service === undefined) return false;
    const send = createSender(start, service, protocol.length === 'http:'.length ? 'http' : 'https', options);
    if (areSocketsMocked()) requestPastMocks(request, options, `${protocol}//${host}${path}`, send);
    else send(request, path);
    return true;
  };
}

/** Returns an agent for both `http:` and `https:`. It leaves other hosts to the global agents, whose settings it inherits. */
export function createAgent(start: StartCall): https.Agent {
  const intercept = createInterceptor(start);
  const addRequest: AgentWithAddRequest['addRequest'] = (request, options) => {
    if (intercept(request, options)) return;
    if (request.protocol !== 'https:') (http.globalAgent as AgentWithAddRequest).addRequest(request, options);
    else {
      // Node has filled in this agent's `defaultPort`, which it reads without telling the protocol.
      const port = options.port === 80 ? 443 : options.port;
      (https.globalAgent as http.Agent as AgentWithAddRequest).addRequest(request, { ...options, port });
    }
  };
  // msw 2 and nock 14 call this in place of `addRequest`.
  const createConnection = (options: AgentCallOptions, done: never) => {
    const scheme = isFromHttps(options) ? 'https' : 'http';
    const service = parseService(`${scheme}://${options.host}`)?.toLowerCase();
    if (service === undefined) return { http, https }[scheme].globalAgent.createConnection(options, done);
    return connectPastMocks(createSender(start, service, scheme, options));
  };
  return Object.create(http.globalAgent, {
    // Those two would take this port for https too, and so miss a mock.
    defaultPort: { get: () => (areAgentsMocked() ? undefined : 80), set: () => {} },
    createConnection: { value: createConnection, writable: true },
    // As with any agent of one's own, a request has no timeout unless it asks for one.
    options: { value: { keepAlive: true }, writable: true },
    // Node refuses a request whose protocol is not the agent's, if the agent has one.
    protocol: { value: undefined, writable: true },
    addRequest: { value: addRequest, writable: true },
    // Some libraries destroy any agent that they are given, but this one lives as long as its client.
    destroy: { value: () => {}, writable: true },
  });
}

/** All copies of the SDK keep their interceptors under this key of a global agent. The last one is the active one. */
const INTERCEPTORS = Symbol.for('muster.interceptors');

/** Makes Node's global agents route by name. */
export const agent: Integration = {
  install({ start }) {
    const lists = [http.globalAgent, https.globalAgent].map((globalAgent) =>
      getInterceptors(globalAgent as AgentWithAddRequest),
    );
    const own = createInterceptor(start);
    for (const list of lists) list.push(own);
    return () => {
      for (const list of lists) if (list.includes(own)) list.splice(list.indexOf(own), 1);
    };
  },
};

function getInterceptors(agent: AgentWithAddRequest & { [INTERCEPTORS]?: Interceptor[] }): Interceptor[] {
  if (agent[INTERCEPTORS]) return agent[INTERCEPTORS];
  const list: Interceptor[] = [];
  const { addRequest } = agent;
  agent.addRequest = (request, options) => {
    if (!list.at(-1)?.(request, options)) addRequest.call(agent, request, options);
  };
  agent[INTERCEPTORS] = list;
  return list;
}
