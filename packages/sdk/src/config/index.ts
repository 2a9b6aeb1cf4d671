/** What `musterd run` needs to follow configurations and to answer for them. This entry is not published. */
export { SOCKET_CONTEXTS, type SocketContext } from '../watch/socket-context.ts';
export type { ConfigStep, ConfigValue } from './config-feed.ts';
export { readEarlierValues } from './earlier-values.ts';
export { ReaderFeed } from './reader-feed.ts';
