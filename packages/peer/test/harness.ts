/** What the transport's tests share: real time, snapshots in memory, and a transport that records its events. */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Log } from '@muster/base';
import { type Clock, concatBytes, Prng, type Timer } from '@muster/base';
import { TlsIdentity, type TlsIdentityOptions } from '@muster/http-server';
import type { PeerEvent, SnapshotFiles, SnapshotSink, SnapshotSource } from '@muster/member';
import { encodeHello, type Hello, PROTOCOL_VERSION } from '../src/handshake.ts';
import type { PeerLimits } from '../src/limits.ts';
import { TcpPeerTransport } from '../src/transport.ts';

/** What has not come by then never will. */
const PATIENCE_MS = 30_000;

type RealTimer = { cancelled: boolean; readonly handle: NodeJS.Timeout };

export const realClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  schedule(delayMs, run): Timer {
    const timer: RealTimer = { cancelled: false, handle: setTimeout(run, delayMs) };
    return timer;
  },
  cancel(timer) {
    (timer as RealTimer).cancelled = true;
    clearTimeout((timer as RealTimer).handle);
  },
  defer: (run) => void setImmediate(run),
};

/** Snapshots in memory, with the rule that matters: what is not finished is not there. */
class MemorySnapshots implements SnapshotFiles {
  readonly snapshots = new Map<string, Uint8Array>();
  readonly log: string[] = [];
  /** Set to hold up every write of incoming snapshots until it resolves. */
  gate: Promise<void> = Promise.resolve();
  /** Set to make `finish` fail, as a bad checksum would. */
  rejectFinish: string | undefined;

  async openRead(name: string): Promise<SnapshotSource> {
    const snapshot = this.snapshots.get(name);
    if (snapshot === undefined) throw new Error(`no snapshot ${name}`);
    let at = 0;
    return {
      size: snapshot.length,
      read: async (maxBytes) => {
        at += maxBytes;
        return snapshot.subarray(at - maxBytes, at);
      },
      close: async () => void this.log.push(`closed ${name}`),
    };
  }

  async receive(name: string, size: number): Promise<SnapshotSink> {
    const chunks: Uint8Array[] = [];
    this.log.push(`receiving ${name} ${size}`);
    return {
      write: async (chunk) => {
        await this.gate;
        chunks.push(chunk.slice());
      },
      finish: async () => {
        if (this.rejectFinish !== undefined) throw new Error(this.rejectFinish);
        this.snapshots.set(name, concatBytes(...chunks));
      },
      abort: async () => void this.log.push(`aborted ${name}`),
    };
  }
}

type LogLine = { readonly text: string; readonly fields: Readonly<Record<string, unknown>> };

/** A transport on a free port, with its events in a list that can be waited on. */
export class Station {
  readonly id: bigint;
  readonly transport: TcpPeerTransport;
  readonly snapshots: MemorySnapshots;
  readonly events: PeerEvent[] = [];
  readonly logged: LogLine[];
  #waiting: { readonly test: () => boolean; readonly resolve: () => void }[] = [];

  private constructor(
    id: bigint,
    transport: TcpPeerTransport,
    snapshots: MemorySnapshots,
    logged: LogLine[],
  ) {
    this.id = id;
    this.transport = transport;
    this.snapshots = snapshots;
    this.logged = logged;
    transport.onEvent((event) => {
      this.events.push(event);
      this.#wake();
    });
  }

  #wake(): void {
    const ready = this.#waiting.filter((waiting) => waiting.test());
    this.#waiting = this.#waiting.filter((waiting) => !ready.includes(waiting));
    for (const waiting of ready) waiting.resolve();
  }

  static async open(
    id: bigint,
    options: {
      port?: number;
      advertised?: readonly string[];
      clock?: Clock;
      clusterId?: bigint;
      epochs?: readonly bigint[];
      onRoundTrip?: (peer: bigint, ms: number) => void;
      limits?: Partial<PeerLimits>;
      tls?: Omit<TlsIdentityOptions, 'log'>;
      /** Another process with the same id has another one. */
      seed?: string;
    } = {},
  ): Promise<Station> {
    const snapshots = new MemorySnapshots();
    const logged: LogLine[] = [];
    let station: Station | undefined;
    const write: Log['info'] = (fields, text) => {
      logged.push({ text, fields });
      if (station) station.#wake();
    };
    const log: Log = { info: write, warn: write };
    const transport = await TcpPeerTransport.listen({
      clusterId: options.clusterId ?? 7n,
      id,
      serverVersion: '0.1.0',
      ...(options.onRoundTrip && { onRoundTrip: options.onRoundTrip }),
      epochs: () => options.epochs ?? [],
      listen: [{ host: '127.0.0.1', port: options.port ?? 0, tls: options.tls !== undefined }],
      ...(options.tls && { tls: new TlsIdentity({ ...options.tls, log }) }),
      advertised: options.advertised ?? [],
      clock: options.clock ?? realClock,
      prng: new Prng(options.seed ?? `station ${id}`),
      snapshots,
      log,
      onDuplicateId: (reason) => log.warn({ reason }, 'duplicate'),
      ...(options.limits === undefined ? {} : { limits: options.limits }),
    });
    station = new Station(id, transport, snapshots, logged);
    return station;
  }

  /** Sets the table of members: this station's own URL, and one peer's. */
  know(ownUrl: string, [peer, url]: readonly [bigint, string]): void {
    const self = { id: this.id, name: '', peerUrls: [ownUrl], clientUrls: [], isLearner: false };
    this.transport.setPeers(new Map([[peer, [url]]]), { members: [self], removed: new Set() });
  }

  get url(): string {
    const { tls } = this.transport.addresses[0] ?? {};
    return `http${tls ? 's' : ''}://127.0.0.1:${this.port}`;
  }

  get port(): number {
    return this.transport.addresses[0]?.port ?? 0;
  }

  /** Resolves once the predicate holds of some event, now or later. */
  async event(test: (event: PeerEvent) => boolean): Promise<PeerEvent> {
    await this.until(() => this.events.some(test));
    return this.events.find(test) as PeerEvent;
  }

  /** Resolves once the predicate, asked again after every event and line of the log, holds. */
  until(test: () => boolean): Promise<void> {
    if (test()) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const log = () => JSON.stringify(this.logged.slice(-10));
      const timer = setTimeout(() => reject(new Error(`waited for ${test}; the log: ${log()}`)), PATIENCE_MS);
      this.#waiting.push({
        test,
        resolve: () => {
          clearTimeout(timer);
          resolve();
        },
      });
    });
  }

  count(type: PeerEvent['type']): number {
    return this.events.filter((event) => event.type === type).length;
  }

  async close(): Promise<void> {
    await new Promise<void>((resolve) => this.transport.close(resolve));
  }
}

/** Makes the stations each other's peers and waits until all are connected. */
/** Opens connections to a station until none is left for anybody who only waits, and says nothing on them. */
export async function crowd(station: Station): Promise<readonly Socket[]> {
  const { port } = station.transport.addresses[0] as { port: number };
  const sockets = Array.from({ length: 100 }, () => connect(port, '127.0.0.1'));
  for (const socket of sockets) socket.on('error', () => {});
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  return sockets;
}

export async function introduce(...stations: readonly Station[]): Promise<void> {
  for (const station of stations) {
    const others = stations.filter((other) => other !== station);
    station.transport.setPeers(new Map(others.map((other) => [other.id, [other.url]])));
  }
  await Promise.all(
    stations.map((station) => station.until(() => station.count('connected') >= stations.length - 1)),
  );
}

/** Encodes the hello that the process of the station `from` would send, so that a test can speak in its place. */
export function encodeHelloOf(from: bigint, to: bigint, change: Partial<Hello> = {}): Uint8Array {
  const versions = { versionMin: PROTOCOL_VERSION, versionMax: PROTOCOL_VERSION, serverVersion: 'x' };
  const sender = {
    clusterId: 7n,
    from,
    processId: new Prng(`station ${from}`).uint64(),
    urls: [],
    epochs: [],
  };
  return encodeHello({ ...versions, ...sender, kind: 'messages', to, ...change });
}
