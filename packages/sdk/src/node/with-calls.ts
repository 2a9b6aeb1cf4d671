/** What `musterd` and its proxy need of the SDK beyond its published API. */
export type { CallsByName } from './calls-by-name.ts';
export { type ClientWithCalls, connectWithCalls } from './connect.ts';
