/** Hooks that keep a component's data current. */

import { sleep } from '@muster/base';
import { browserClock } from '@muster/sdk/browser-clock';
import { signal } from '@preact/signals';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { endpoint } from './endpoint.ts';
import { isLeaderless } from './failover.ts';

/** Both are absent while it loads. If both are present, `data` is the last that could be read. */
export type Resource<T> = { readonly data?: T | undefined; readonly error?: unknown };

/** Whether the first attempt to load has ended, in success or not. */
export const hasSettled = ({ data, error }: Resource<unknown>): boolean =>
  data !== undefined || error !== undefined;

type Source<T> = (report: (next: Resource<T>) => void, signal: AbortSignal) => Promise<void>;

const RETRY_MS = 2_000;

const isVisible = signal(!document.hidden);
document.addEventListener('visibilitychange', () => {
  isVisible.value = !document.hidden;
});

const refreshes = signal(0);

/** Makes every `usePolled` load again now. */
export function refresh(): void {
  refreshes.value++;
}

/** Resolves after `ms`, or at once when the signal fires. Otherwise even a pause of 0 lets the event loop turn. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(browserClock, Math.max(ms, 1), signal);
}

/**
 * Runs `source` while the page is visible. It starts over when the page moves to another member, when that loses or finds its
 * leader, and after a pause if it rejects. The source must stop when its signal fires. A change of `deps` forgets the data, whereas a change of `restarts`
 * keeps it until there is newer.
 */
export function useLive<T>(
  source: Source<T>,
  deps: readonly unknown[],
  restarts: readonly unknown[] = [],
): Resource<T> {
  const slot = useMemo((): { resource: Resource<T> } => ({ resource: {} }), deps);
  const [, render] = useState<unknown>();
  const visible = isVisible.value;
  useEffect(() => {
    if (!visible) return;
    const running = new AbortController();
    const { signal } = running;
    const report = ({ data = slot.resource.data, error }: Resource<T>) => {
      if (signal.aborted || (data === slot.resource.data && error === slot.resource.error)) return;
      slot.resource = { data, error };
      render(slot.resource);
    };
    const run = (): Promise<void> =>
      source(report, signal).catch(async (error) => {
        report({ error });
        await pause(RETRY_MS, signal);
        if (!signal.aborted) void run();
      });
    void run();
    return () => running.abort();
  }, [slot, visible, endpoint.value, isLeaderless.value, ...restarts]);
  return slot.resource;
}

/** Calls `load` until it succeeds, and again after a change of `deps` or `restarts`. */
export function useLoaded<T>(
  load: (signal: AbortSignal) => Promise<T>,
  deps: readonly unknown[],
  restarts: readonly unknown[] = [],
): Resource<T> {
  return useLive(async (report, signal) => report({ data: await load(signal) }), deps, restarts);
}

/**
 * Calls `load` again `everyMs` after each result, and after each action.
 * `previous` is the last result of this run, with which `load` can make a long poll.
 */
export function usePolled<T>(
  load: (signal: AbortSignal, previous: T | undefined) => Promise<T>,
  deps: readonly unknown[],
  everyMs = 2_000,
  restarts: readonly unknown[] = [],
): Resource<T> {
  const poll: Source<T> = async (report, signal) => {
    for (let data: T | undefined; !signal.aborted; await pause(everyMs, signal)) {
      data = await load(signal, data);
      report({ data });
    }
  };
  return useLive(poll, deps, [refreshes.value, ...restarts]);
}
