/** The subscriptions behind the hooks. Unlike `discover` and `watch`, they outlast a refusal, and recover from it. */
import type { KvEvent, KvItem } from '@muster/contract';
import { ConfigFeed, type ConfigValue } from '../config/config-feed.ts';
import { parseConfigArguments, warnOfRounding } from '../config/live-config.ts';
import { closedError, MusterError } from '../core/errors.ts';
import { checkWatchable } from '../core/options.ts';
import { type RawValue, rawCodec } from '../kv/codec.ts';
import { type Entry, toEntry } from '../kv/entry.ts';
import { checkName, type DiscoverOptions, type Instance, LiveServiceView } from '../services/service-view.ts';
import { CONSOLE } from '../transport/slow-call-warnings.ts';
import { KV_SHAPE } from '../watch/item-shapes.ts';
import { WatchSubscription } from '../watch/subscription.ts';
import type { Open } from './live-store.ts';

export type Instances = { readonly instances: readonly Instance[]; readonly all: readonly Instance[] };

export function serviceSource(name: string, filter: Omit<DiscoverOptions, 'signal'>): Open<Instances> {
  return (parts, changed) => {
    checkName(name);
    checkWatchable(name, filter);
    const view = new LiveServiceView(name, filter, parts);
    const { stale: notLoaded } = view;
    parts.slowCalls?.track(`useService(${JSON.stringify(name)})`, view.loaded());
    // Reading a view sorts it, so changes that arrive together are read once.
    let timer: ReturnType<typeof setTimeout> | undefined;
    view.on('change', () => {
      timer ??= setTimeout(() => {
        timer = undefined;
        changed();
      });
    });
    view.on('stale', changed);
    let data: Instances | undefined;
    return {
      read() {
        const { stale, error } = view;
        const { instances, all } = view;
        if ((data || !stale) && (data?.all !== all || data.instances !== instances))
          data = { instances, all };
        return { data, cause: stale === notLoaded ? '' : stale ? stale.cause : undefined, error };
      },
      close() {
        clearTimeout(timer);
        void view.close();
      },
    };
  };
}

export function keySource(key: string): Open<Entry<RawValue> | null> {
  return (parts, changed) => {
    if (typeof key !== 'string' || key === '')
      throw new MusterError('BAD_REQUEST', `useKey: expected a key such as flags/theme; got ${key}`);
    checkWatchable(key);
    let data: Entry<RawValue> | null | undefined;
    let cause: string | undefined = '';
    let error: MusterError | undefined;
    const answered = Promise.withResolvers<void>();
    const subscription: WatchSubscription<KvItem, KvEvent> = new WatchSubscription(
      { ...parts, selection: { kv: { key } }, shape: KV_SHAPE, snapshot: true, keepItems: false },
      {
        onBatch(batch) {
          subscription.consumed(batch);
          const last = batch.changes.at(-1);
          data = last
            ? last.type === 'put'
              ? toEntry(last.item, rawCodec, batch.at.epoch)
              : null
            : (data ?? null);
          if (batch.synced) cause = error = undefined;
          answered.resolve();
          changed();
        },
        onStatus({ state }, why) {
          if (state === 'live') cause = error = undefined;
          else cause = why ?? cause;
          changed();
        },
        onFailed(refusal) {
          error = refusal;
          cause = refusal.message;
          answered.reject(refusal);
          changed();
        },
      },
    );
    answered.promise.catch(() => {});
    parts.slowCalls?.track(`useKey(${JSON.stringify(key)})`, answered.promise);
    return {
      read: () => ({ data, cause, error }),
      close() {
        answered.reject(closedError('the watch'));
        subscription.close();
      },
    };
  };
}

export function configSource(given: string | readonly string[]): Open<ConfigValue> {
  return ({ connection, namespace: ns, slowCalls, warnings = CONSOLE }, changed) => {
    const names = parseConfigArguments(given);
    let data: ConfigValue | undefined;
    let cause: string | undefined = '';
    let error: MusterError | undefined;
    const answered = Promise.withResolvers<void>();
    const feed = new ConfigFeed(
      connection,
      { names, ...(ns && { ns }) },
      {
        getValue: () => data,
        onStep(step) {
          if (step.step === 'take' && step.tag !== data?.tag) {
            if (step.text !== data?.text) warnOfRounding(names, step, warnings);
            data = step;
          }
          cause = error = undefined;
          answered.resolve();
          changed();
        },
        onInterrupted(why) {
          cause = why;
          changed();
        },
        onFailed(refusal) {
          error = refusal;
          cause = refusal.message;
          answered.reject(refusal);
          changed();
        },
      },
    );
    answered.promise.catch(() => {});
    slowCalls?.track(`useConfig(${names})`, answered.promise);
    return {
      read: () => ({ data, cause, error }),
      close() {
        answered.reject(closedError('the configuration'));
        feed.close();
      },
    };
  };
}
