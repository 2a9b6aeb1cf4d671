/** What `musterd sync` needs to follow a second registry, below the views. This entry is not published. */
export { type Position, parseCursor } from '../watch/cursor.ts';
export { SERVICE_SHAPE } from '../watch/item-shapes.ts';
export { SOCKET_CONTEXTS, type SocketContext } from '../watch/socket-context.ts';
export { WatchSubscription } from '../watch/subscription.ts';
export type { SessionBatch } from '../watch/watch-session.ts';
export { createTlsReader, readAuth } from './process/environment.ts';
export { nodeClock } from './process/node-clock.ts';
