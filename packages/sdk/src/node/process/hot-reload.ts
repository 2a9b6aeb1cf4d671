/**
 * A development server, such as `next dev`, evaluates a module again after each edit, and nothing closes the client that
 * the module had created. It is unknown whether an older client is still in use, so it gives up only what it can get back.
 */
import type { Logger, Off } from '../../core/events.ts';

type Reloadable = {
  /** Stops following the services that were called by name. The next call follows its service again. */
  release(): void;
  isConnected(): boolean;
};

/** A program may well have a few clients, so the warning comes when this many stay connected. */
const CONNECTED_WARN = 10;

/** The SDK itself may be evaluated again, so its copies share this. */
const shared = globalThis as { [key: symbol]: { clients: Set<WeakRef<Reloadable>>; hasWarned: boolean } };

/** Makes the older clients release their connections if `NODE_ENV` is `development`. Call the result when `client` closes. */
export function releaseOlderClients(client: Reloadable, logger: Logger): Off {
  if (process.env.NODE_ENV !== 'development') return () => {};
  const state = (shared[Symbol.for('muster.hot-reload')] ??= { clients: new Set(), hasWarned: false });
  let connected = 0;
  for (const reference of state.clients) {
    const older = reference.deref();
    if (!older) state.clients.delete(reference);
    if (older?.isConnected()) connected++;
    older?.release();
  }
  if (connected >= CONNECTED_WARN && !state.hasWarned) {
    state.hasWarned = true;
    logger.warn(
      `Muster: ${connected} clients of this process are connected. If a development server evaluates your modules again ` +
        'after each edit, keep the client and its views in globals: globalThis.muster ??= connect()',
    );
  }
  const held = { client, reference: new WeakRef(client) };
  state.clients.add(held.reference);
  // The returned function keeps `client` alive for as long as its owner lives.
  return () => void state.clients.delete(held.reference);
}
