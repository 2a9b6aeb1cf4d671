import { SAME_SIGNAL_MS } from '@muster/base';
import type { Off } from '../core/status.ts';

type Hook = {
  readonly signals: readonly string[];
  /** `cut` fires on a second signal. */
  readonly run: (cut: AbortSignal) => Promise<void>;
  /** Whether the hook runs after the others, and only if the signal is about to end the process. */
  readonly isLast: boolean;
};

/** Marks the SDK's listeners, so that several copies of the SDK do not mistake each other for the application. */
const OURS = Symbol.for('muster.shutdown');

/**
 * Node drops a signal that it has caught but not dispatched when the last listener goes. Listeners therefore outlive
 * their hooks, and go right after the event loop has polled. They must go in the end, since a process with a listener
 * ignores the signal while its event loop is blocked.
 */
const LINGER_MS = 1000;

const hooks = new Set<Hook>();
const installed = new Map<string, () => void>();
let lingering: NodeJS.Timeout | undefined;
let stopping: { readonly cut: AbortController; signalledMs: number } | undefined;

/**
 * Adds a hook for a shutdown signal. All hooks run concurrently, and then the signal ends the process, unless the
 * application listens for it too. A second signal cuts the hooks short, and a third stops waiting for them.
 */
export function onShutdown(signals: Hook['signals'], run: Hook['run']): Off {
  return add({ signals, run, isLast: false });
}

/**
 * Adds a hook that runs after the `onShutdown` hooks, just before the signal ends the process. It does not run if the
 * application listens for the signal too.
 */
export function beforeEnd(signals: Hook['signals'], run: Hook['run']): Off {
  return add({ signals, run, isLast: true });
}

function add(hook: Hook): Off {
  const { signals } = hook;
  hooks.add(hook);
  for (const signal of signals) {
    if (installed.has(signal)) continue;
    const listener = Object.assign(() => void onSignal(signal), { [OURS]: true });
    installed.set(signal, listener);
    // This listener runs first, so that the drain has begun when the application closes its server or client.
    process.prependListener(signal as NodeJS.Signals, listener);
  }
  return () => {
    hooks.delete(hook);
    clearTimeout(lingering);
    lingering = setTimeout(() => setImmediate(removeIfIdle), LINGER_MS).unref();
  };
}

/** The listeners stay during a shutdown, because a second signal would otherwise kill the process at once. */
function removeIfIdle(): void {
  if (!stopping) removeUnused();
}

async function onSignal(signal: string): Promise<void> {
  if (stopping) {
    if (performance.now() - stopping.signalledMs < SAME_SIGNAL_MS) return;
    stopping.signalledMs = performance.now();
    if (stopping.cut.signal.aborted) finish(signal);
    else stopping.cut.abort();
    return;
  }
  stopping = { cut: new AbortController(), signalledMs: performance.now() };
  // This is checked now, because the application's `once` listeners are gone when the hooks have finished.
  const endsHere = process.listeners(signal as NodeJS.Signals).every((listener) => OURS in listener);
  const { cut } = stopping;
  const runAll = (isLast: boolean) => {
    const due = [...hooks].filter((hook) => hook.isLast === isLast && hook.signals.includes(signal));
    return Promise.allSettled(due.map((hook) => hook.run(cut.signal)));
  };
  await runAll(false);
  if (endsHere) await runAll(true);
  finish(signal, endsHere);
}

function finish(signal: string, endsHere = true): void {
  stopping = undefined;
  remove(signal);
  removeUnused();
  if (endsHere && process.listenerCount(signal) === 0) process.kill(process.pid, signal as NodeJS.Signals);
}

function removeUnused(): void {
  for (const signal of [...installed.keys()]) {
    if (![...hooks].some((hook) => hook.signals.includes(signal))) remove(signal);
  }
}

function remove(signal: string): void {
  const listener = installed.get(signal);
  if (!listener) return;
  process.off(signal, listener);
  installed.delete(signal);
}
