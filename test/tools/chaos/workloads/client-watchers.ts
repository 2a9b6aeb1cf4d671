/** Watchers of the clients that resume by themselves: gRPC's and the SDK's. */
import { prefixEnd, utf8, utf8Text } from '@muster/base';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import type { Event, WatchHandle, WatchResponse } from '@muster/kv';
import { type Client, connect, type Watch } from '@muster/sdk';
import type { WatcherOptions } from './v1-watchers.ts';
import { type WatchedEvent, type Watcher, WatchRecord } from './watch-record.ts';

const FULL_CHANCE = 0.02;
const REOPEN_MS = 100;

export class GrpcWatcher implements Watcher {
  readonly record: WatchRecord;
  readonly #options: WatcherOptions;
  readonly #remote: RemoteEtcd;
  #handle: WatchHandle | undefined;
  #running = true;

  constructor(name: string, options: WatcherOptions) {
    this.record = new WatchRecord(name);
    this.#options = options;
    this.#remote = connectEtcd({
      endpoints: options.endpoints,
      dialTimeoutMs: 1_500,
      keepaliveTimeMs: 5_000,
      keepaliveTimeoutMs: 2_000,
    });
    this.record.begin(options.start);
    this.#open(options.start);
  }

  async stop(): Promise<void> {
    this.#running = false;
    this.#handle?.cancel();
    this.#remote.close();
  }

  #open(startRevision: number): void {
    if (!this.#running) return;
    const key = utf8(this.#options.prefix);
    const request = { key, rangeEnd: prefixEnd(key), startRevision, progressNotify: true, prevKv: true };
    this.#handle = this.#remote.api.watch(request, (response) => this.#take(response));
  }

  /** Says "full" now and then: the watch must go on where it was. */
  #take(response: WatchResponse): boolean {
    if (response.type === 'progress') this.record.progress(response.header.revision as number);
    if (response.type === 'events') this.#events(response.batch.events);
    if (response.type === 'canceled') this.#canceled(response.compactRevision);
    if (!this.#options.prng.chance(FULL_CHANCE)) return true;
    setTimeout(() => this.#handle?.resume(), this.#options.prng.int(10, 400));
    return false;
  }

  /** By revision. A batch holds whole ones only. */
  #events(events: readonly Event[]): void {
    const byRevision = Map.groupBy(events, ({ kv }) => kv.modRevision);
    for (const [revision, group] of byRevision) this.record.events(revision, group.map(watchedEvent));
  }

  #canceled(compactRevision: number): void {
    const next = Math.max(compactRevision, this.record.position + 1);
    if (compactRevision > 0) this.record.gap(next);
    this.record.resumes++;
    setTimeout(() => this.#open(next), REOPEN_MS);
  }
}

function watchedEvent({ type, kv }: Event): WatchedEvent {
  const key = utf8Text(kv.key);
  if (type === 'delete') return { type, key };
  const { createRevision, version } = kv;
  return { type, key, value: utf8Text(kv.value), createRevision, version };
}

export class SdkWatcher implements Watcher {
  readonly record: WatchRecord;
  readonly #client: Client;
  readonly #watch: Watch<string>;
  readonly #done: Promise<void>;

  constructor(name: string, options: WatcherOptions) {
    this.record = new WatchRecord(name);
    this.#client = connect({ endpoints: options.endpoints, clientName: name });
    this.record.begin(options.start);
    this.#watch = this.#client.watch(
      { prefix: options.prefix },
      { from: `${options.epoch}.${options.start - 1}` },
    );
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    await this.#watch.close();
    await this.#client.close();
    await this.#done;
  }

  async #run(): Promise<void> {
    for await (const { revision, changes } of this.#watch.batches()) {
      const keys = changes.filter((change) => change.type !== 'synced');
      const compared = keys.length < changes.length && revision > this.record.position;
      // What it found out by comparing stands for a stretch that it did not see, even where it found no difference.
      if (compared || keys.some(({ cause }) => cause !== 'live')) this.record.gap(revision + 1);
      else if (keys.length > 0) this.record.events(revision, keys.map(eventOf));
    }
  }
}

type KeyChange = Exclude<
  Awaited<ReturnType<ReturnType<Watch<string>['batches']>['next']>>['value']['changes'][number],
  { type: 'synced' }
>;

function eventOf(change: KeyChange): WatchedEvent {
  if (change.type === 'delete') return { type: 'delete', key: change.key };
  const { key, value, createRevision, version } = change.entry;
  return { type: 'put', key, value, createRevision, version };
}
