import {
  type ChannelOptions,
  connectivityState,
  experimental,
  type Metadata,
  type ServiceConfig,
  status,
} from '@grpc/grpc-js';
import type { ServiceView } from '@muster/sdk';
import { type CallMetadataOptions, type TrackedAttempt, toRequest } from './describe-calls.ts';
import { type MusterEndpoint, toEndpoint } from './endpoints.ts';

const { CONNECTING, IDLE, READY, TRANSIENT_FAILURE } = connectivityState;
const NAME = 'muster_routing';
/** The resolver passes its view under this name. The prefix lets policies share their connections. */
export const VIEW_OPTION = `${experimental.SUBCHANNEL_ARGS_EXCLUDE_KEY_PREFIX}.muster_view`;
/** The view knows nothing of the connections, so it is asked this often for an instance that has one. */
const DRAWS = 20;
/** Calls wait this long for a connection to the instances of their route, before they take others. */
const CONNECT_MS = 3_000;

type Leaf = {
  readonly policy: experimental.LeafLoadBalancer;
  endpoint: MusterEndpoint;
  /** This runs while calls may wait for the connection. */
  timer?: NodeJS.Timeout | undefined;
};

const toKey = (endpoint: MusterEndpoint) =>
  `${endpoint.lane ?? ''} ${endpoint.cluster ?? ''} ${experimental.endpointToString(endpoint)}`;
const rank = ({ cluster, isLastResort }: MusterEndpoint) => (isLastResort ? 2 : 0) + (cluster ? 1 : 0);
const isReady = ({ policy }: Leaf) => policy.getConnectivityState() === READY;

/** Returns the hooks that count an attempt as traffic. A success ends with its call, because its last message arrives after `onCallEnded`. */
function trackAttempt(view: ServiceView, endpoint: MusterEndpoint, metadata: Metadata) {
  const { attempts } = metadata.getOptions() as CallMetadataOptions;
  let attempt: TrackedAttempt;

  return {
    onCallStarted() {
      attempt = view.lowLevel.track(endpoint, toRequest(metadata));
      attempts?.add(attempt);
    },
    onCallEnded(code: status) {
      if (code !== status.OK && attempts?.delete(attempt)) attempt.end(code);
    },
  };
}

/** The policy of a service that has rules, lanes or remote instances. It keeps the connections, and the view picks the instance for each call. */
class RoutingPolicy implements experimental.LoadBalancer, experimental.Picker {
  readonly #channel: experimental.ChannelControlHelper;
  readonly #leaves = new Map<string, Leaf>();
  /** The endpoints outside the lanes, by priority. */
  #levels: MusterEndpoint[][] = [];
  #options: ChannelOptions = {};
  #isPaused = false;
  #lastError = '';

  constructor(channel: experimental.ChannelControlHelper) {
    this.#channel = channel;
  }

  updateAddressList(
    list: experimental.StatusOr<experimental.Endpoint[]>,
    _: unknown,
    options: ChannelOptions,
  ) {
    if (!list.ok) return true;
    this.#options = options;
    const endpoints = list.value as MusterEndpoint[];
    this.#close(new Set(endpoints.map(toKey)));
    this.#levels = [0, 1, 2, 3].map((level) =>
      endpoints.filter((endpoint) => !endpoint.lane && rank(endpoint) === level),
    );
    // Only a caller that uses a lane or a fallback connects to its instances.
    for (const endpoint of this.#levels.find(({ length }) => length > 0) ?? []) this.#connect(endpoint);
    this.#publish();
    return true;
  }

  pick(call: experimental.PickArgs): experimental.PickResult {
    const view: ServiceView = this.#options[VIEW_OPTION];
    const { path, headers } = toRequest(call.metadata);
    const sessionless = { ...headers, [view.lowLevel.readSession(headers)?.requestHeader ?? '']: '' };
    let details = `no connection to an instance: ${this.#lastError}`;
    try {
      for (const shown of [headers, sessionless, { ...sessionless, baggage: 'muster-lane=' }]) {
        let mayWait = false;
        for (let draw = 0; draw < DRAWS; draw++) {
          const leaf = this.#connect(toEndpoint(view.pick({ path, headers: shown })));
          if (isReady(leaf)) return this.#send(leaf, call);
          mayWait ||= leaf.timer !== undefined;
        }
        if (mayWait) return new experimental.QueuePicker(this).pick(call);
      }
    } catch (error) {
      details = (error as Error).message;
    }
    // A rule never causes an outage.
    let isConnecting = false;
    for (const level of this.#levels) {
      const leaves = level.map((endpoint) => this.#connect(endpoint));
      const ready = leaves.filter(isReady);
      const leaf = ready[Math.floor(Math.random() * ready.length)];
      if (leaf) return this.#send(leaf, call);
      isConnecting ||= leaves.some(({ policy }) => policy.getConnectivityState() === CONNECTING);
      if (isConnecting && leaves.some(({ timer }) => timer)) break;
    }
    return (
      isConnecting ? new experimental.QueuePicker(this) : new experimental.UnavailablePicker({ details })
    ).pick(call);
  }

  #send({ policy, endpoint }: Leaf, call: experimental.PickArgs): experimental.PickResult {
    const view: ServiceView = this.#options[VIEW_OPTION];
    // An edge proxy takes the service from this header, and an instance learns from it that its caller reports the call.
    call.metadata.set('muster-service', `${view.namespace}/${endpoint.service}@`);
    const session = view.lowLevel.readSession(toRequest(call.metadata).headers);
    for (const [name, value] of Object.entries(session?.headers ?? {})) call.metadata.set(name, value);
    (call.metadata.getOptions() as CallMetadataOptions).rewrite = (response) =>
      response.get(session?.responseHeader ?? '').forEach((line, at, lines) => {
        if (session && typeof line === 'string') lines[at] = session.addPrefix(line, endpoint);
      });
    return { ...policy.getPicker().pick(call), ...trackAttempt(view, endpoint, call.metadata) };
  }

  #connect(endpoint: MusterEndpoint): Leaf {
    const known = this.#leaves.get(toKey(endpoint));
    if (known) return Object.assign(known, { endpoint });
    const endWait = () => {
      clearTimeout(leaf.timer);
      leaf.timer = undefined;
      this.#publish();
    };
    const helper = experimental.createChildChannelControlHelper(this.#channel, {
      updateState: (state, _picker, error) => {
        this.#lastError = error ?? this.#lastError;
        if (state === READY || state === TRANSIENT_FAILURE) return endWait();
        leaf.timer ??= setTimeout(endWait, CONNECT_MS).unref();
        if (state !== IDLE) return this.#publish();
        this.#channel.requestReresolution();
        policy.exitIdle();
      },
    });
    const policy = new experimental.LeafLoadBalancer(endpoint, helper, this.#options, '');
    const leaf: Leaf = { policy, endpoint };
    this.#leaves.set(toKey(endpoint), leaf);
    this.#isPaused = true;
    policy.startConnecting();
    this.#isPaused = false;
    return leaf;
  }

  /** Reports the channel's state, which makes it pick again for the calls that wait. */
  #publish(): void {
    if (this.#isPaused) return;
    const states = new Set([...this.#leaves.values()].map(({ policy }) => policy.getConnectivityState()));
    const state = [READY, CONNECTING, TRANSIENT_FAILURE].find((candidate) => states.has(candidate)) ?? IDLE;
    this.#channel.updateState(state, this, state === TRANSIENT_FAILURE ? this.#lastError : null);
  }

  #close(kept?: ReadonlySet<string>): void {
    for (const [key, { policy, timer }] of this.#leaves) {
      if (kept?.has(key)) continue;
      clearTimeout(timer);
      policy.destroy();
      this.#leaves.delete(key);
    }
  }

  exitIdle(): void {}
  resetBackoff(): void {}
  destroy = () => this.#close();
  getTypeName = () => NAME;
}

class RoutingConfig implements experimental.TypedLoadBalancingConfig {
  static createFromJson = () => new RoutingConfig();
  getLoadBalancerName = () => NAME;
  toJsonObject = () => ({ [NAME]: {} });
}

/** Registers the policy, and returns the channel's own service config with it. Of that config's policies, only outlier detection stays. */
export function selectRouting({ 'grpc.service_config': text }: ChannelOptions): ServiceConfig {
  experimental.registerLoadBalancerType(NAME, RoutingPolicy, RoutingConfig);
  const own = JSON.parse(text || '{}', (name, value) =>
    name === 'timeout' && typeof value === 'string' ? experimental.parseDuration(value) : value,
  );
  const policy = { [NAME]: {} };
  const outliers = own.loadBalancingConfig?.[0]?.outlier_detection;
  const outermost = outliers ? { outlier_detection: { ...outliers, child_policy: [policy] } } : policy;
  return { methodConfig: [], ...own, loadBalancingConfig: [outermost] };
}
