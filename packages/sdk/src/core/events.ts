export { Listeners, type Off } from '@muster/contract/client';

/** The state of the socket that watches and views share. HTTP calls work without it. */
export type ConnectionStatus =
  /** Nothing is watched, so there is no socket. */
  | { readonly state: 'idle' }
  | { readonly state: 'connecting'; readonly endpoint: string; readonly attempt: number }
  | { readonly state: 'open'; readonly endpoint: string; readonly revision: number; readonly epoch: string }
  /** The socket is open, but the client is moving to another member. */
  | { readonly state: 'draining'; readonly endpoint: string }
  | { readonly state: 'backoff'; readonly attempt: number; readonly delayMs: number; readonly cause: string }
  /** The socket was closed deliberately, for example because the page is hidden. */
  | { readonly state: 'paused' }
  | { readonly state: 'closed' };

/** Receives the SDK's log, which has one line per change of state rather than one per attempt. */
export type Logger = {
  /** Receives an ordinary change of state. `fields` has its details. */
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  /** Receives what a person should look at. `fields` has its details. */
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
};

export const SILENT_LOGGER: Logger = { info() {}, warn() {} };
