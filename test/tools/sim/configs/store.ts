/** The store of the cluster, which is the model of etcd, and the imperfect way on which each server reaches it. */
import { ERRORS, KvError } from '@muster/contract';
import type { EtcdApi, Event, RequestOp, ResponseHeader, WatchResponse } from '@muster/kv';
import { EtcdModel } from '../../../suites/model/etcd-model.ts';
import type { World } from './world.ts';

/** A member without a leader fails calls, and ends watches, after this time. */
export const LEADERLESS_MS = 3000;
const RETRY_MS = 200;

/** The model of etcd with Muster's epoch. */
class Model extends EtcdModel {
  epoch = '';

  override header(revision: number): ResponseHeader {
    return { ...super.header(revision), epoch: this.epoch };
  }
}

export class SimStore {
  /** Counts the restores. */
  generation = 0;
  /** Until when the alarm NOSPACE refuses the servers' puts. */
  fullUntilMs = -1;
  model: Model;
  readonly #world: World;
  readonly #onEvent: (event: Event) => void;

  constructor(world: World, onEvent: (event: Event) => void) {
    this.#world = world;
    this.#onEvent = onEvent;
    this.model = this.#open([]);
  }

  backUp(): readonly Event[] {
    return [...this.model.events];
  }

  /** The listener hears the backup's history again. */
  restore(backup: readonly Event[]): void {
    this.generation++;
    this.model = this.#open(backup);
  }

  /** Returns the store as one process sees it. While `isServed` is false, calls and events wait, and then fail. */
  connect(isAlive: () => boolean, isServed: () => boolean): EtcdApi {
    const world = this.#world;
    const { model } = this;
    const awaitService = async () => {
      await world.sleep(world.drawLatencyMs());
      for (let waitedMs = 0; isAlive() && !isServed(); waitedMs += RETRY_MS) {
        if (waitedMs >= LEADERLESS_MS) throw new KvError('NO_LEADER');
        await world.sleep(RETRY_MS);
      }
      if (!isAlive()) await new Promise(() => {});
    };

    // A write may take effect although its answer is lost.
    const relay =
      <Request, Result>(call: (request: Request) => Promise<Result>) =>
      async (request: Request) => {
        await awaitService();
        const result = await call.call(model, request);
        await awaitService();
        return result;
      };

    const watch: EtcdApi['watch'] = (request, sink) => {
      const queue: WatchResponse[] = [];
      const state = {
        nextRevision: request.startRevision || model.revision + 1,
        isOpen: true,
        isBusy: false,
      };
      const cancel = () => {
        state.isOpen = false;
        inner.cancel();
      };

      const pump = async () => {
        state.isBusy = true;
        while (state.isOpen && queue.length > 0) {
          const response = await awaitService().then(() => queue.shift() as WatchResponse, describeLoss);
          if (!state.isOpen) return;
          if (response.type === 'canceled') cancel();
          if (response.type === 'events') state.nextRevision = response.batch.lastRevision + 1;
          if (response.type === 'progress') state.nextRevision = (response.header.revision ?? 0) + 1;
          sink(response);
        }
        state.isBusy = false;
      };
      const describeLoss = (): WatchResponse => {
        const reason = ERRORS.NO_LEADER.text;
        return { type: 'canceled', header: model.header(0), compactRevision: 0, reason };
      };

      const inner = model.watch(request, (response) => {
        queue.push(response);
        if (!state.isBusy) void pump();
        return true;
      });
      return {
        cancel,
        resume() {},
        requestProgress: () => inner.requestProgress(),
        get nextRevision() {
          return state.nextRevision;
        },
      };
    };

    const txn: EtcdApi['txn'] = async (request) => {
      const needsRoom = request.success.some(({ type }) => type === 'put');
      if (needsRoom && world.nowMs < this.fullUntilMs) throw new KvError('NO_SPACE');
      return model.txn(request);
    };

    const calls = { range: relay(model.range), txn: relay(txn), put: relay(model.put) };
    return { ...calls, deleteRange: relay(model.deleteRange), watch } as EtcdApi;
  }

  #open(history: readonly Event[]): Model {
    const model = new Model(this.#world.createClock(0, () => true));
    model.epoch = `epoch${this.generation}`;

    for (const events of Map.groupBy(history, ({ kv }) => kv.modRevision).values())
      void model.txn({ compare: [], success: events.map(toOperation), failure: [] });

    const everything = { key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]), startRevision: 1 };
    model.watch(everything, (response) => {
      if (response.type === 'events' && model === this.model) response.batch.events.forEach(this.#onEvent);
      return true;
    });
    return model;
  }
}

function toOperation({ type, kv: { key, value } }: Event): RequestOp {
  return type === 'put' ? { type, put: { key, value } } : { type: 'deleteRange', deleteRange: { key } };
}
