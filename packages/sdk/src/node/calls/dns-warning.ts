/** Tells the user when a library looks a service's name up in DNS, which it does if it bypasses the SDK. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import type { Logger } from '../../core/events.ts';
import { fitsCloseReason } from './close-reason.ts';

const CHANNEL = 'net.client.socket';
const REMEDY =
  'Call muster.install(), or give the library muster.agent, muster.dispatcher or muster.fetch. ' +
  'msw 2 and nock 14 bypass install() for node:http, but not muster.agent. ' +
  'For other protocols, take the address from view.pick().';
const SHORT_REMEDY = ': use muster.agent or muster.install()';
/** Names may come from untrusted input, as in a proxy. */
const WARNINGS_MAX = 20;

/** All copies of the SDK share the loggers of the open clients, so that a name is reported once. */
const shared = globalThis as { [key: symbol]: { loggers: Logger[]; onSocket(message: unknown): void } };
const warned = new Set<string>();
const state = (shared[Symbol.for('muster.dns-warning')] ??= {
  loggers: [],
  onSocket: (message) => void (message as { socket: Socket }).socket.prependOnceListener('lookup', onLookup),
});

/** Watches the process's lookups until the returned function is called, once. It changes no result, only an error's message. */
export function warnOfDnsLookups(logger: Logger): () => void {
  const { loggers, onSocket } = state;
  if (loggers.push(logger) === 1) subscribe(CHANNEL, onSocket);
  return () => {
    loggers.splice(loggers.lastIndexOf(logger), 1);
    if (loggers.length === 0) unsubscribe(CHANNEL, onSocket);
  };
}

function onLookup(error: Error | null, _address: unknown, _family: unknown, host: string): void {
  if (/\.muster\.?$/i.test(host)) reportLookup(host, error);
}

/** Warns once for each host, if a client is open, and adds a remedy to the lookup's error, which may be a WebSocket's. */
export function reportLookup(host: string, error?: Error | null): void {
  const what = `${host} was looked up in DNS, because the connection did not go through Muster's client.`;
  if (error && fitsCloseReason(error.message + SHORT_REMEDY)) error.message += SHORT_REMEDY;
  if (warned.has(host) || warned.size >= WARNINGS_MAX) return;
  warned.add(host);
  state.loggers.at(-1)?.warn(`Muster: ${what} ${REMEDY}`);
}
