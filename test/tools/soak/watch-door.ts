/** One watch over one WebSocket, by either protocol. */
import { prefixEnd, utf8 } from '@muster/base';
import {
  type ClientFrame,
  type KvEvent,
  type KvItem,
  type ServerFrame,
  WATCH_PROTOCOL,
} from '@muster/contract';
import WebSocket from 'ws';
import { base64, fromBase64 } from '../../support/etcd-json.ts';

/** What a door tells of its watch, in the order in which it happens. */
type WatchEvents = {
  /** The watch is made; events come from here on. */
  live(): void;
  event(key: string, value: string): void;
  /** A key of a snapshot, which takes the place of history. */
  snapshot(key: string, value: string): void;
  /** History after the position is gone. */
  compacted(): void;
  /** The server holds back until what it sent is acknowledged. */
  lagging(): void;
  /** All events up to this revision have been told. */
  position(revision: number): void;
  /** The socket is no more, or no use any more. Once, and the last call. */
  lost(why: string): void;
};

export type WatchRequest = {
  /** `http://host:port` */
  readonly url: string;
  readonly prefix: string;
  /** Resume after this revision; from now on without it. */
  readonly after: number | undefined;
  /** Revisions that may be on their way before an acknowledgement. `/v1` alone knows this. */
  readonly credit: number;
  /** Acknowledge after so many; 0: only with {@link OpenWatch.acknowledge}. */
  readonly acknowledgeEvery: number;
};

export interface OpenWatch {
  pause(): void;
  resume(): void;
  /** Whatever has come in. */
  acknowledge(): void;
  /** At once and without a word; nothing is told any more. */
  close(): void;
}

const OPEN_TIMEOUT_MS = 20_000;

export function openWatch(v1: boolean, request: WatchRequest, events: WatchEvents): OpenWatch {
  return v1 ? new V1Watch(request, events) : new V3Watch(request, events);
}

abstract class SocketWatch implements OpenWatch {
  protected readonly request: WatchRequest;
  protected readonly events: WatchEvents;
  readonly #ws: WebSocket;
  #over = false;

  constructor(request: WatchRequest, events: WatchEvents, path: string, protocols: string[]) {
    this.request = request;
    this.events = events;
    const url = `${request.url.replace(/^http/, 'ws')}${path}`;
    this.#ws = new WebSocket(url, protocols, {
      perMessageDeflate: false,
      handshakeTimeout: OPEN_TIMEOUT_MS,
      skipUTF8Validation: true,
    });
    this.#ws.on('open', () => this.greet());
    this.#ws.on('message', (data) => {
      if (!this.#over) this.take(JSON.parse(data.toString()));
    });
    this.#ws.on('error', (error) => this.lose(error.message));
    this.#ws.on('close', (code, reason) => this.lose(`closed with ${code} ${reason.toString()}`));
  }

  pause(): void {
    if (this.#ws.readyState === WebSocket.OPEN) this.#ws.pause();
  }

  resume(): void {
    this.#ws.resume();
  }

  acknowledge(): void {}

  close(): void {
    this.#over = true;
    this.#ws.terminate();
  }

  protected send(frame: unknown): void {
    if (this.#ws.readyState === WebSocket.OPEN) this.#ws.send(JSON.stringify(frame));
  }

  protected lose(why: string): void {
    if (this.#over) return;
    this.close();
    this.events.lost(why);
  }

  protected abstract greet(): void;
  protected abstract take(frame: unknown): void;
}

class V1Watch extends SocketWatch {
  #newest = 0;
  #unacknowledged = 0;

  constructor(request: WatchRequest, events: WatchEvents) {
    super(request, events, '/v1/watch', [WATCH_PROTOCOL]);
  }

  override acknowledge(): void {
    if (this.#unacknowledged === 0) return;
    this.#unacknowledged = 0;
    this.send({ t: 'ack', id: 'w', rev: this.#newest } satisfies ClientFrame);
  }

  protected greet(): void {
    this.send({ t: 'hello', v: 1, client: 'soak' } satisfies ClientFrame);
  }

  protected take(frame: ServerFrame): void {
    const { events } = this;
    switch (frame.t) {
      case 'welcome':
        return this.#subscribe(frame.epoch);
      case 'subd':
        events.live();
        if (frame.mode === 'resume') events.position(frame.rev);
        return;
      case 'ev':
        return this.#takeEvents(frame);
      case 'snap':
        for (const { key = '', value = '' } of frame.items as readonly KvItem[]) events.snapshot(key, value);
        if (!frame.more) events.position(frame.rev);
        return;
      case 'bm':
        return events.position(frame.rev);
      case 'gap':
        // What was on its way before needs no acknowledgement any more.
        this.#unacknowledged = 0;
        return events.compacted();
      case 'lag':
        return events.lagging();
      case 'goaway':
        setTimeout(() => this.lose('goaway'), frame.afterMs).unref();
        return;
      default:
        this.lose(JSON.stringify(frame));
    }
  }

  #subscribe(epoch: string): void {
    const { prefix, after, credit } = this.request;
    const from = after === undefined ? { snapshot: true } : { from: `${epoch}.${after}` };
    this.send({ t: 'sub', id: 'w', sel: { kv: { prefix } }, credit, ...from } satisfies ClientFrame);
  }

  #takeEvents({ rev, part, events }: ServerFrame & { t: 'ev' }): void {
    for (const event of events as readonly KvEvent[]) {
      if (event.type === 'put') this.events.event(event.entry.key ?? '', event.entry.value ?? '');
    }
    if (part && part[0] < part[1]) return;
    this.events.position(rev);
    this.#newest = rev;
    if (++this.#unacknowledged === this.request.acknowledgeEvery) this.acknowledge();
  }
}

type V3Line = {
  readonly result?: {
    readonly header?: { readonly revision?: string };
    readonly created?: boolean;
    readonly canceled?: boolean;
    readonly compact_revision?: string;
    readonly events?: readonly {
      readonly type?: string;
      readonly kv: { readonly key: string; readonly value?: string; readonly mod_revision: string };
    }[];
  };
};

class V3Watch extends SocketWatch {
  constructor(request: WatchRequest, events: WatchEvents) {
    super(request, events, '/v3/watch', []);
  }

  protected greet(): void {
    const { after } = this.request;
    this.#create(after === undefined ? 0 : after + 1);
  }

  #create(startRevision: number): void {
    const { prefix } = this.request;
    const end = prefixEnd(utf8(prefix));
    this.send({
      create_request: { key: base64(prefix), range_end: base64(end), start_revision: String(startRevision) },
    });
  }

  protected take({ result, ...rest }: V3Line): void {
    const { events } = this;
    if (!result) return this.lose(JSON.stringify(rest));
    const compactRevision = Number(result.compact_revision ?? 0);
    if (compactRevision > 0) {
      events.compacted();
      return this.#create(compactRevision);
    }
    if (result.canceled) return this.lose(JSON.stringify(result));
    if (result.created) {
      events.live();
      if (this.request.after === undefined) events.position(Number(result.header?.revision));
      return;
    }
    for (const { type, kv } of result.events ?? []) {
      if (type !== 'DELETE') events.event(fromBase64(kv.key), fromBase64(kv.value ?? ''));
      events.position(Number(kv.mod_revision));
    }
  }
}
