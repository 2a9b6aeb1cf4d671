/** Watchers of the gateway's own protocol, written by hand as a stranger would: over WebSocket, and as event stream. */
import type { Prng } from '@muster/base';
import type { KvEvent, ServerFrame, StreamFrame } from '@muster/contract';
import { Agent, request } from 'undici';
import { WebSocket } from 'ws';
import { wait } from './pace.ts';
import { type WatchedEvent, type Watcher, WatchRecord } from './watch-record.ts';

const CONNECT_MS = 1_500;
/** Members send something every 2 s. */
const SILENCE_MS = 5_500;
const CREDIT = 64;

export type WatcherOptions = {
  readonly endpoints: readonly string[];
  readonly prefix: string;
  /** The first revision wanted. */
  readonly start: number;
  readonly epoch: string;
  readonly prng: Prng;
};

/** Opens one connection after the other, each where the last one ended, until it is stopped. */
abstract class Reconnecting implements Watcher {
  readonly record: WatchRecord;
  protected readonly options: WatcherOptions;
  protected running = true;
  #part: WatchedEvent[] = [];
  readonly #ending = new AbortController();
  readonly #done: Promise<void>;

  constructor(name: string, options: WatcherOptions) {
    this.record = new WatchRecord(name);
    this.options = options;
    this.record.begin(options.start);
    this.#done = Promise.resolve().then(() => this.#run());
  }

  async stop(): Promise<void> {
    this.running = false;
    this.#ending.abort();
    await this.#done;
  }

  protected get cursor(): string {
    return `${this.options.epoch}.${this.record.position}`;
  }

  /** Ends when the connection does, or by the signal. */
  protected abstract connect(endpoint: string, signal: AbortSignal): Promise<void>;

  protected take(frame: StreamFrame): void {
    if (frame.t === 'ev') {
      this.#part.push(...frame.events.map((event) => watchedEvent(event as KvEvent)));
      const [number, parts] = frame.part ?? [1, 1];
      if (number < parts) return;
      this.record.events(frame.rev, this.#part);
      this.#part = [];
    } else if (frame.t === 'bm') this.record.progress(frame.rev);
    // History is gone: a snapshot takes its place, and what comes after it is told again.
    else if (frame.t === 'snap' && !frame.more) this.record.gap(frame.rev + 1);
  }

  async #run(): Promise<void> {
    const { prng, endpoints } = this.options;
    while (this.running) {
      this.#part = [];
      // Some connections are given up though they are well: resuming is what is to be tried.
      const life = prng.chance(0.5) ? prng.int(500, 6_000) : 60_000;
      const signal = AbortSignal.any([this.#ending.signal, AbortSignal.timeout(life)]);
      await this.connect(prng.pick(endpoints), signal).catch(() => {});
      this.record.resumes++;
      if (this.running) await wait(prng.int(20, 200));
    }
  }
}

export class SocketWatcher extends Reconnecting {
  protected connect(endpoint: string, signal: AbortSignal): Promise<void> {
    const url = `${endpoint.replace('http', 'ws')}/v1/watch`;
    const socket = new WebSocket(url, 'watch.v1+json', { handshakeTimeout: CONNECT_MS });
    let silence = setTimeout(() => socket.terminate(), SILENCE_MS);
    const send = (frame: object) =>
      socket.readyState === WebSocket.OPEN && socket.send(JSON.stringify(frame));
    const end = () => socket.terminate();
    signal.addEventListener('abort', end, { once: true });
    socket.on('open', () => {
      send({ t: 'hello', v: 1, client: 'chaos' });
      const sel = { kv: { prefix: this.options.prefix } };
      send({ t: 'sub', id: '1', sel, from: this.cursor, credit: CREDIT });
    });
    socket.on('message', (data) => {
      clearTimeout(silence);
      silence = setTimeout(end, SILENCE_MS);
      const frame = JSON.parse(String(data)) as ServerFrame;
      if (frame.t === 'err' || frame.t === 'goaway' || frame.t === 'end') return end();
      if (frame.t === 'welcome' || frame.t === 'pong') return;
      this.take(frame as StreamFrame);
      if (frame.t === 'ev' || frame.t === 'snap') send({ t: 'ack', id: '1', rev: frame.rev });
    });
    return new Promise((resolve) => {
      socket.on('error', () => {});
      socket.on('close', () => {
        clearTimeout(silence);
        signal.removeEventListener('abort', end);
        resolve();
      });
    });
  }
}

export class EventStreamWatcher extends Reconnecting {
  readonly #agent = new Agent({ connect: { timeout: CONNECT_MS }, bodyTimeout: SILENCE_MS });

  protected async connect(endpoint: string, signal: AbortSignal): Promise<void> {
    const query = new URLSearchParams({ prefix: this.options.prefix });
    const { statusCode, body } = await request(`${endpoint}/v1/watch?${query}`, {
      headers: { accept: 'text/event-stream', 'last-event-id': this.cursor },
      headersTimeout: SILENCE_MS,
      dispatcher: this.#agent,
      signal,
    });
    if (statusCode !== 200) return void (await body.dump());
    let text = '';
    for await (const chunk of body.setEncoding('utf8')) {
      const events = (text + chunk).split('\n\n');
      text = events.pop() ?? '';
      for (const event of events) this.#event(event);
      if (!this.running) break;
    }
  }

  override async stop(): Promise<void> {
    await super.stop();
    await this.#agent.destroy();
  }

  #event(text: string): void {
    const fields = new Map(
      text.split('\n').map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 2)]),
    );
    const t = FRAMES[fields.get('event') ?? ''];
    if (t) this.take({ t, ...JSON.parse(fields.get('data') ?? '{}') } as StreamFrame);
  }
}

const FRAMES: Readonly<Record<string, StreamFrame['t']>> = { change: 'ev', bookmark: 'bm', snapshot: 'snap' };

function watchedEvent(event: KvEvent): WatchedEvent {
  if (event.type === 'delete') return { type: 'delete', key: event.key ?? '' };
  const { key = '', value = '', createRevision, version } = event.entry;
  return { type: 'put', key, value, createRevision, version };
}
