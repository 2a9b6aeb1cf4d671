import cluster from 'node:cluster';
import { constants } from 'node:os';
import { setImmediate as endIteration, setTimeout as sleep } from 'node:timers/promises';
import { SAME_SIGNAL_MS } from '@muster/base';
import { MusterError } from '../../core/errors.ts';
import type { Off } from '../../core/events.ts';
import { hasHandles, releaseHandles } from './background-handles.ts';
import { countSignalExitListeners, keepCatching } from './private-names.ts';

type Hook = {
  readonly signals: readonly string[];
  /** `cut` fires on a second signal. */
  readonly run: (cut: AbortSignal) => Promise<void>;
  /** Whether the hook runs after the others, and only if the signal is about to end the process. */
  readonly isLast: boolean;
};

export const SIGNALS = ['SIGTERM', 'SIGINT'] as const;
export const SHUTDOWN_REASON = 'this process was told to stop';

/** Marks the SDK's listeners, so that several copies of the SDK do not mistake each other for the application. */
const OURS = Symbol.for('muster.shutdown');

/**
 * Node drops a signal that it has caught but not dispatched when the last listener goes. Listeners therefore outlive
 * their hooks, and go right after the event loop has polled. They must go in the end, since a process with a listener
 * ignores the signal while its event loop is blocked.
 */
const LINGER_MS = 1000;

/** An interrupted call waits this long for the process to end. There is a limit because a hook may be waiting for that call. */
const INTERRUPTED_MS = 5000;

/** A program that has run out of work after a signal gets this long for a call that waits for a watch or a retry. */
const IDLE_MS = 1000;

const hooks = new Set<Hook>();
const installed = new Map<string, () => void>();
let lingering: NodeJS.Timeout | undefined;
let stopping: { readonly cut: AbortController; signalledMs: number; endsHere: boolean } | undefined;
let wasToldToStop = false;
/** What closes each open client. A client that nothing uses any more can be collected. */
const clients = new Set<WeakRef<() => Promise<void>>>();
const closers = new WeakMap<object, () => Promise<void>>();
const collected = new FinalizationRegistry((off: Off) => off());
/** Removes the hook that hears the signals which the application handles. */
let offHandled: Off | undefined;
let isExitWatched = false;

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

/**
 * Calls `close` after the `onShutdown` hooks if the process is expected to run out of work: the application has handled
 * a signal itself, or this is a worker of `node:cluster` and is disconnected. It holds for as long as `owner` lives.
 */
export function closeAtEnd(owner: object, close: () => Promise<void>): Off {
  const { worker } = cluster;
  if (worker && !worker.listeners('disconnect').includes(onDisconnect))
    worker.prependListener('disconnect', Object.assign(onDisconnect, { [OURS]: true }));
  closers.set(owner, close);
  const off = addClient(new WeakRef(close));
  collected.register(owner, off);
  return off;
}

function addClient(client: WeakRef<() => Promise<void>>): Off {
  if (clients.add(client).size === 1) {
    process.on('newListener', onListenersChange).on('removeListener', onListenersChange);
    hearHandledSignals();
  }
  return () => {
    if (!clients.delete(client) || clients.size > 0) return;
    process.off('newListener', onListenersChange).off('removeListener', onListenersChange);
    hearHandledSignals();
  };
}

function onListenersChange(event: string | symbol, listener: object): void {
  // A new listener is added only after this event.
  if (SIGNALS.some((signal) => signal === event) && !(OURS in listener)) queueMicrotask(hearHandledSignals);
}

/** An open client listens for a signal only if the application does, since a listener changes what the signal does. */
function hearHandledSignals(): void {
  const handled = clients.size > 0 ? SIGNALS.filter(isHandled) : [];
  offHandled?.();
  offHandled = handled.length > 0 ? onShutdown(handled, async () => {}) : undefined;
}

/**
 * Awaits a call that a shutdown may interrupt. Without the SDK, the signal would have ended the process at that `await`,
 * so the program does not get to treat the interruption as a failure, unless it handles the signal or `mustUnwind`.
 */
export async function interruptible<T>(
  call: string,
  result: Promise<T>,
  mustUnwind = () => false,
): Promise<T> {
  try {
    return await result;
  } catch (error) {
    if (!wasToldToStop || !isInterruption(error)) throw error;
    if (stopping?.endsHere && !mustUnwind()) await sleep(INTERRUPTED_MS);
    throw (error as MusterError).code === 'CLOSED'
      ? new MusterError('CLOSED', `${call}: ${SHUTDOWN_REASON}`)
      : error;
  }
}

/** Node's functions give the reason of a lock's signal as the `cause` of their own error. */
function isInterruption(error: unknown): boolean {
  return [error, (error as Error | undefined)?.cause].some(
    (candidate) =>
      candidate instanceof MusterError && (candidate.code === 'CLOSED' || candidate.code === 'LOCK_LOST'),
  );
}

/** From now on, an interrupted call that nobody catches does not crash the process. Any other error still does. */
function expectInterruptions(): void {
  if (wasToldToStop) return;
  wasToldToStop = true;
  process.on('uncaughtExceptionMonitor', (error) => {
    if (isInterruption(error)) process.once('uncaughtException', () => {});
  });
}

function add(hook: Hook): Off {
  const { signals } = hook;
  hooks.add(hook);
  for (const signal of signals) listenFirst(signal as NodeJS.Signals);
  return () => {
    hooks.delete(hook);
    removeLater();
  };
}

/** The SDK's listener runs first, so that the drain has begun when the application closes its server or client. */
function listenFirst(signal: NodeJS.Signals): void {
  let listener = installed.get(signal);
  if (listener && process.listeners(signal).indexOf(listener) <= 0) return;
  listener ??= Object.assign(() => void onSignal(signal), { [OURS]: true });
  installed.set(signal, listener);
  process.off(signal, listener).prependListener(signal, listener);
}

/**
 * Hides the listeners of all copies of the SDK while the application's listeners run, since many of those raise the signal
 * again only if they are the last. Such a signal is caught as usual, and ends the process after the hooks. The listeners of
 * `signal-exit` must not act before the hooks have finished, so nothing is hidden from them.
 */
function stepAside(signal: NodeJS.Signals): void {
  const ours = process.listeners(signal).filter((listener) => OURS in listener);
  const release = ours.length > 0 && countSignalExitListeners() === 0 && keepCatching(signal);
  if (!release) return;
  for (const listener of ours) process.off(signal, listener);
  queueMicrotask(() => {
    for (const listener of ours.reverse()) process.prependListener(signal, listener);
    release();
  });
}

function removeLater(): void {
  clearTimeout(lingering);
  lingering = setTimeout(() => setImmediate(removeIfIdle), LINGER_MS).unref();
}

/** The listeners stay during a shutdown, because a second signal would otherwise kill the process at once. */
function removeIfIdle(): void {
  if (!stopping) removeUnused();
}

/** Whether the application listens for the signal, and so decides when the process ends. */
function isHandled(signal: string): boolean {
  const others = process.listeners(signal as NodeJS.Signals).filter((listener) => !(OURS in listener));
  return others.length > countSignalExitListeners();
}

async function onSignal(signal: string): Promise<void> {
  // This is checked now, because the application's `once` listeners are gone when the hooks have finished.
  const endsHere = !isHandled(signal);
  if (!endsHere) stepAside(signal as NodeJS.Signals);
  if (stopping) {
    // Many handlers end the process by removing themselves and raising the signal again.
    stopping.endsHere ||= endsHere;
    if (performance.now() - stopping.signalledMs < SAME_SIGNAL_MS) return;
    stopping.signalledMs = performance.now();
    if (stopping.cut.signal.aborted) finish(signal, true);
    else stopping.cut.abort();
    return;
  }
  const state = { cut: new AbortController(), signalledMs: performance.now(), endsHere };
  stopping = state;
  expectInterruptions();
  const runAll = (isLast: boolean) =>
    runHooks((hook) => hook.isLast === isLast && hook.signals.includes(signal), state.cut.signal);
  await runAll(false);
  if (!state.endsHere) await dispatchCaughtSignals();
  if (state.endsHere) await runAll(true);
  finish(signal, state.endsHere);
}

/**
 * A signal that a handler has raised again belongs to this shutdown, and must not start another. Node dispatches it when the
 * event loop polls, which this iteration may have done already.
 */
async function dispatchCaughtSignals(): Promise<void> {
  await endIteration();
  await endIteration();
}

/** Node has closed the worker's servers by now, and expects it to run out of work. Its own listener is gone. */
async function onDisconnect(): Promise<void> {
  expectInterruptions();
  const listeners = [...process.listeners('disconnect'), ...(cluster.worker?.listeners('disconnect') ?? [])];
  if (!listeners.every((listener) => OURS in listener)) return;
  await runHooks((hook) => !hook.isLast, new AbortController().signal);
  await closeClients();
}

function closeClients(): Promise<unknown> {
  return Promise.allSettled([...clients].map((close) => close.deref()?.()));
}

/** Closes the clients when nothing else has kept the process alive for a while, which also releases their locks. */
function closeWhenIdle(): void {
  releaseHandles();
  if (isExitWatched) return;
  isExitWatched = true;
  let waitedMs = Number.NEGATIVE_INFINITY;
  process.on('beforeExit', () => {
    if (clients.size === 0 || !hasHandles()) return;
    // Only a program that has found more work during the wait comes here much later.
    if (performance.now() - waitedMs < IDLE_MS / 2) void closeClients();
    else setTimeout(() => (waitedMs = performance.now()), IDLE_MS);
  });
}

function runHooks(isDue: (hook: Hook) => boolean, cut: AbortSignal): Promise<unknown> {
  return Promise.allSettled([...hooks].filter(isDue).map((hook) => hook.run(cut)));
}

function finish(signal: string, endsHere: boolean): void {
  stopping = undefined;
  if (!endsHere) {
    closeWhenIdle();
    return removeLater();
  }
  remove(signal);
  removeUnused();
  if (process.listenerCount(signal) <= countSignalExitListeners()) raise(signal as NodeJS.Signals);
}

function raise(signal: NodeJS.Signals): void {
  const count = process.listenerCount(signal);
  if (count === 0) process.kill(process.pid, signal);
  // A real signal might find the event loop ended. Version 3 of `signal-exit` acts only after version 4 has left.
  for (let round = 0; round < count; round++) process.emit(signal, signal);
  // The first process of a container is immune to signals for which it has no handler.
  if (process.pid === 1) process.exit(128 + constants.signals[signal]);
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
