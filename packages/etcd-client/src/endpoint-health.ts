import type { Clock, Timer } from '@muster/base';
import { METHODS, type WatchMessage } from '@muster/etcd';
import type { ResponseHeader } from '@muster/kv';
import { asFailure, recordFailure } from './call-sender.ts';
import { type ChannelListener, type EndpointChannel, PROBE } from './channel.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { probe, StallDetector } from './stall-detector.ts';

/** Clusters that were founded with equal flags have equal ids, and only their epochs differ. */
type Store = Pick<ResponseHeader, 'clusterId' | 'epoch'>;

type EndpointState = {
  /** The connection that `state` is about, by `EndpointChannel.connection`. */
  connection: number | undefined;
  state: 'asked' | 'answered' | 'silent';
  /** The latest answer, which may be from an earlier connection. */
  store: Store | undefined;
  /** True if the endpoint has served the client's cluster, and no other one beside it since. */
  belongs: boolean;
  /** How many answers in a row have named a store other than the client's. */
  foreignAnswers: number;
  isReported: boolean;
  isBusy: boolean;
  isProbed: boolean;
};

const SENDING = { timeoutMs: CLIENT_LIMITS.checkTimeoutMs };

/**
 * Decides which of several endpoints get calls, with requests of its own, so that no caller's write has to find out.
 * Each new connection is asked which store it serves, and only the endpoints of one store are used. An endpoint that
 * has failed a call is healthy again when it answers a read.
 */
export class EndpointHealthChecker {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #report: (text: string) => void;
  readonly #stalls: StallDetector;
  #known = new Map<EndpointChannel, EndpointState>();
  #home: Store | undefined;
  /** Until this fires, the first choice waits for endpoints that could change it. */
  #patience: Timer | undefined;
  #again: Timer | undefined;

  constructor(
    clock: Clock,
    onChange: () => void,
    report: (text: string) => void,
    pass: StallDetector['pass'],
  ) {
    this.#stalls = new StallDetector(clock, pass);
    this.#clock = clock;
    this.#onChange = onChange;
    this.#report = report;
  }

  /** A single endpoint is not checked, because there is no other to prefer. */
  use(channels: readonly EndpointChannel[]): void {
    const several = new Set(channels).size > 1 ? channels : [];
    this.#known = new Map(several.map((channel) => [channel, this.#known.get(channel) ?? unknown()]));
    if (several.length === 0) this.#home = undefined;
    else if (this.#home === undefined) {
      this.#patience ??= this.#clock.schedule(CLIENT_LIMITS.firstChoiceMs, () => {
        this.#endPatience();
        this.#review();
      });
    }
    this.#review();
  }

  close(): void {
    this.#known.clear();
    this.#stalls.close();
    this.#endPatience();
    if (this.#again) this.#clock.cancel(this.#again);
  }

  /** An endpoint that does not say what it serves is used only while no other is healthy or about to say. */
  allows(channel: EndpointChannel): boolean {
    const known = this.#known.get(channel);
    if (known === undefined || this.#servesHome(channel)) return true;
    if (known.state !== 'silent' || this.#patience) return false;
    if (known.store !== undefined && !isSame(known.store, this.#home)) return false;
    return ![...this.#known].some(
      ([other, { state }]) =>
        other.ready && (state === 'asked' || (other.healthy && this.#servesHome(other))),
    );
  }

  /** Call this whenever a connection or an endpoint's health has changed, or may have. */
  readonly notice: ChannelListener = (channel, symptom) => {
    const known = this.#known.get(channel);
    if (known && symptom === 'silence') void this.#checkSilent(channel, known);
    if (known && symptom === 'timeout') void probeMember(channel, known);
    if (known && symptom === 'stall') this.#stalls.check(channel, () => this.#othersThan(channel));
    this.#review();
  };

  #review(): void {
    for (const [channel, known] of this.#known) {
      if (!channel.ready || known.connection === channel.connection) continue;
      known.connection = channel.connection;
      known.state = 'asked';
      void this.#identify(channel, known);
    }
    this.#choose();
    for (const [channel, known] of this.#known) this.#compare(channel, known);
    const isAmiss = (channel: EndpointChannel) =>
      channel.ready && !(channel.healthy && this.#servesHome(channel));
    if ([...this.#known.keys()].some(isAmiss))
      this.#again ??= this.#clock.schedule(CLIENT_LIMITS.checkAgainMs, () => this.#checkAgain());
    this.#onChange();
  }

  #othersThan(channel: EndpointChannel): EndpointChannel[] {
    return [...this.#known.keys()].filter((other) => other !== channel && other.ready && this.allows(other));
  }

  #getStore(channel: EndpointChannel): Store | undefined {
    const known = this.#known.get(channel);
    return channel.ready && known?.state === 'answered' ? known.store : undefined;
  }

  #servesHome(channel: EndpointChannel): boolean {
    return isSame(this.#getStore(channel), this.#home);
  }

  #choose(): void {
    const channels = [...this.#known.keys()];
    const stores = channels.flatMap((channel) => this.#getStore(channel) ?? []);
    const votes = (store: Store | undefined) => stores.filter((other) => isSame(other, store)).length;
    const most = Math.max(...stores.map(votes));
    const best = stores.filter((store) => votes(store) === most);
    // A joining member has no epoch until it has received the state.
    const first = best.find(({ clusterId, epoch }) => clusterId === best[0]?.clusterId && epoch) ?? best[0];
    const isOpen = ([channel, { state }]: [EndpointChannel, EndpointState]) =>
      channel.ready ? state === 'asked' : !channel.hasFailedToConnect;
    const hasMajority = votes(first) > channels.length / 2;
    if (hasMajority || ![...this.#known].some(isOpen)) this.#endPatience();
    if (this.#patience) return;
    if (hasMajority || this.#home === undefined) this.#home = first;
    else if (votes(this.#home) === 0) {
      // The cluster has a new epoch, or has been restored or founded anew, perhaps with fewer members.
      const isHeir = ([channel, { belongs, isReported, store }]: [EndpointChannel, EndpointState]) =>
        this.#getStore(channel) && (belongs || (!isReported && store?.clusterId === this.#home?.clusterId));
      this.#home = [...this.#known].find(isHeir)?.[1].store ?? this.#home;
    }
  }

  #compare(channel: EndpointChannel, known: EndpointState): void {
    const store = this.#getStore(channel);
    const home = this.#home;
    if (store === undefined || home === undefined) return;
    if (isSame(store, home)) {
      Object.assign(known, { belongs: true, foreignAnswers: 0, isReported: false });
      return;
    }
    const isOtherCluster = store.clusterId !== home.clusterId;
    if (isOtherCluster) known.belongs = false;
    // The members of one cluster learn of a new epoch at slightly different times.
    if (known.isReported || (!isOtherCluster && known.foreignAnswers < 3)) return;
    known.isReported = true;
    channel.endStreams();
    this.#report(
      `the endpoint ${channel.endpoint.url} is not used, because it serves ${describeStore(store)} and not ` +
        `${describeStore(home)}: list only the members of one cluster in --endpoints`,
    );
  }

  #endPatience(): void {
    if (this.#patience) this.#clock.cancel(this.#patience);
    this.#patience = undefined;
  }

  /** If stores differ, all endpoints are asked, because any of the answers may be out of date. */
  #checkAgain(): void {
    this.#again = undefined;
    const channels = [...this.#known.keys()];
    const differ = channels.some((channel) => this.#getStore(channel) && !this.#servesHome(channel));
    for (const [channel, known] of this.#known) {
      if (!channel.ready || known.isBusy) continue;
      known.isBusy = true;
      void Promise.all([
        (differ || known.state === 'silent') && this.#identify(channel, known),
        !channel.healthy && tryRead(channel),
      ]).then(() => {
        known.isBusy = false;
        this.#review();
      });
    }
  }

  /** A frozen member keeps its connection open, and pings may be sent only every few seconds. */
  async #checkSilent(channel: EndpointChannel, known: EndpointState): Promise<void> {
    if (channel.healthy) {
      if (known.isBusy) return;
      known.isBusy = true;
      await askForStore(channel);
      known.isBusy = false;
    }
    const hasOther = [...this.#known.keys()].some((other) => other.healthy && this.allows(other));
    if (!channel.healthy && hasOther) channel.abandonReads();
  }

  async #identify(channel: EndpointChannel, known: EndpointState): Promise<void> {
    const { connection } = channel;
    const store = await askForStore(channel);
    if (connection !== channel.connection) return;
    if (store !== undefined) {
      known.store = store;
      known.state = 'answered';
      if (!isSame(store, this.#home)) known.foreignAnswers++;
    } else if (known.state === 'asked') known.state = 'silent';
    this.#review();
  }
}

/** Returns a test of whether a channel's open connection is refused. `refusal` is asked once for each connection. */
export function refusedConnections(
  refusal: ((url: string) => string | undefined) | undefined,
  report: (text: string) => void,
): (channel: EndpointChannel) => boolean {
  const checked = new WeakMap<EndpointChannel, { connection: number; reason: string | undefined }>();
  return (channel) => {
    if (!refusal || !channel.ready) return false;
    if (checked.get(channel)?.connection !== channel.connection) {
      const reason = refusal(channel.endpoint.url);
      checked.set(channel, { connection: channel.connection, reason });
      if (reason !== undefined) report(reason);
    }
    return checked.get(channel)?.reason !== undefined;
  };
}

const unknown = (): EndpointState => ({
  connection: undefined,
  state: 'asked',
  store: undefined,
  belongs: false,
  foreignAnswers: 0,
  isReported: false,
  isBusy: false,
  isProbed: false,
});

const isSame = (a: Store | undefined, b: Store | undefined): boolean =>
  a !== undefined && a.clusterId === b?.clusterId && a.epoch === b.epoch;

const describeStore = ({ clusterId, epoch }: Store): string =>
  `cluster ${clusterId.toString(16)}${epoch === undefined ? '' : ` (epoch ${epoch})`}`;

/** Asks for a watch of an empty range. Its refusal has a header, and unlike a status it needs no login. */
function askForStore(channel: EndpointChannel): Promise<Store | undefined> {
  return new Promise((resolve) => {
    const call = channel.duplex(METHODS.watch, SENDING);
    call.on('data', ({ header }: WatchMessage) => {
      resolve(header.clusterId === 0n ? undefined : header);
      call.cancel();
    });
    call.on('error', (failure) => {
      recordFailure(channel, failure);
      resolve(undefined);
    });
    call.on('end', () => resolve(undefined));
    const watch = { key: Uint8Array.of(2), rangeEnd: Uint8Array.of(1) };
    call.write({ type: 'create', watch, watchId: 0n, fragment: false });
  });
}

/** A refusal for lack of permission counts as an answer. */
async function tryRead(channel: EndpointChannel): Promise<void> {
  try {
    await channel.unary(METHODS.range, PROBE, { ...SENDING, requireLeader: true });
    channel.succeeded();
  } catch (thrown) {
    recordFailure(channel, asFailure(thrown));
  }
}

/** Lets a probe decide whether a member has failed. One probe runs at a time. */
async function probeMember(channel: EndpointChannel, known: EndpointState): Promise<void> {
  if (known.isProbed || !channel.healthy) return;
  known.isProbed = true;
  await probe(channel).catch((thrown) => recordFailure(channel, asFailure(thrown)));
  known.isProbed = false;
}
