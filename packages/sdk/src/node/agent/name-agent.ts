/** Routes requests of `node:http` and `node:https` by service name: `muster.agent`, and Node's global agents. */
import http, { type ClientRequest } from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import type { Scheme } from '../../balancer/balancer.ts';
import type { Off } from '../../core/events.ts';
import type { Call } from '../calls/call.ts';
import type { TlsOfInstance } from '../calls/instance-tls.ts';
import { areSocketsMocked } from '../calls/mock-relay.ts';
import { serviceIn } from '../calls/name-dispatcher.ts';
import { AgentCall, type AgentCallOptions } from './agent-call.ts';
import type { Agent } from './instance-agent.ts';
import { areAgentsMocked, requestPastMocks, socketPastMocks } from './mocked-request.ts';

/** Starts a request if it names a service, and returns whether it did. */
type Route = (request: ClientRequest, options: AgentCallOptions) => boolean;

/** Returns a socket for one request if `options` name a service. */
type Connect = (scheme: Scheme, options: AgentCallOptions) => Socket | undefined;

/** A request for a forward proxy has its whole URL as its path. */
const ABSOLUTE_FORM = /^(https?:)\/\/([^/?#]*)(.*)$/is;

export function routeByName(
  start: (service: string, call: Call) => void,
  getTls: TlsOfInstance,
): Route & { readonly connect: Connect } {
  const send = (
    service: string,
    scheme: Scheme,
    options: AgentCallOptions,
    request: ClientRequest,
    path: string,
  ) => {
    const own = scheme === 'https' ? { ...options, ...https.globalAgent.options } : options;
    const call = new AgentCall(request, own as AgentCallOptions, { scheme, path }, getTls);
    start(service, call);
    call.waitIfUnconnected();
  };
  const connect: Connect = (scheme, options) => {
    const service = serviceIn(`${scheme}://${options.host}`)?.toLowerCase();
    if (service === undefined) return undefined;
    return socketPastMocks((...real) => send(service, scheme, options, ...real));
  };
  /** Consecutive requests often share a host, which is then parsed only once. */
  let last: { readonly host: string; readonly service: string | undefined } | undefined;
  const route: Route = (request, options) => {
    if (options.socketPath) return false;
    let { protocol, host, path } = request;
    // axios and Node send a request to `HTTP_PROXY`, which would look the service's name up in DNS.
    const proxied = path[0] === '/' ? null : ABSOLUTE_FORM.exec(path);
    if (proxied && serviceIn(`${proxied[1]}//${proxied[2]}`) !== undefined) {
      [, protocol = '', host = '', path = ''] = proxied;
      path = path.replace(/^\/?/, '/');
    }
    if (host !== last?.host) last = { host, service: serviceIn(`http://${host}`)?.toLowerCase() };
    const { service } = last;
    if (service === undefined) return false;
    const scheme = protocol.length === 'http:'.length ? 'http' : 'https';
    if (areSocketsMocked()) {
      requestPastMocks(request, options, `${protocol}//${host}${path}`, (...real) =>
        send(service, scheme, options, ...real),
      );
    } else send(service, scheme, options, request, path);
    return true;
  };
  return Object.assign(route, { connect });
}

/** Returns an agent for both `http:` and `https:`. It leaves other hosts to the global agents, whose settings it inherits. */
export function createAgent(route: ReturnType<typeof routeByName>): http.Agent {
  const addRequest: Agent['addRequest'] = (request, options) => {
    if (route(request, options)) return;
    if (request.protocol !== 'https:') (http.globalAgent as Agent).addRequest(request, options);
    else {
      // Node has filled in this agent's `defaultPort`, which it reads without telling the protocol.
      const port = options.port === 80 ? 443 : options.port;
      (https.globalAgent as http.Agent as Agent).addRequest(request, { ...options, port });
    }
  };
  // msw 2 and nock 14 call this in place of `addRequest`. Only Node's `_defaultAgent` tells the protocol then.
  const createConnection = (options: AgentCallOptions, done: never) => {
    const isTls = (options._defaultAgent as { protocol?: string } | undefined)?.protocol === 'https:';
    const socket = route.connect(isTls ? 'https' : 'http', options);
    return socket ?? (isTls ? https : http).globalAgent.createConnection(options, done);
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

/** All copies of the SDK keep their routes under this key of a global agent. The last one is the active one. */
const ROUTES = Symbol.for('muster.routes');

/** Makes Node's global agents route by name, until the returned function is called. */
export function installRoute(route: Route): Off {
  const lists = [http.globalAgent, https.globalAgent].map((agent) => getRoutes(agent as Agent));
  // Each installation has an entry of its own, so that removing one twice does not remove another.
  const entry: Route = (request, options) => route(request, options);
  for (const routes of lists) routes.push(entry);
  return () => {
    for (const routes of lists) if (routes.includes(entry)) routes.splice(routes.indexOf(entry), 1);
  };
}

function getRoutes(agent: Agent & { [ROUTES]?: Route[] }): Route[] {
  if (agent[ROUTES]) return agent[ROUTES];
  const routes: Route[] = [];
  const { addRequest } = agent;
  agent.addRequest = (request, options) => {
    if (!routes.at(-1)?.(request, options)) addRequest.call(agent, request, options);
  };
  return (agent[ROUTES] = routes);
}
