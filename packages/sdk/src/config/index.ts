/** What `musterd run` needs to follow configurations and to answer for them. This entry is not published. */
export { SOCKET_CONTEXTS, type SocketContext } from '../watch/socket-context.ts';
export { ConfigFeed, type ConfigStep, type ConfigValue } from './config-feed.ts';
export { readEarlierValues } from './earlier-values.ts';
