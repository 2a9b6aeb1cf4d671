import { Dispatcher } from '../transport/undici.ts';
import { captureGlobalDispatch } from './global-dispatcher.ts';
import { isByName } from './service-names.ts';

/** Gives requests for `http://<service>.muster/…` to `byName`, and all other requests to the global dispatcher. */
export class NameDispatcher extends Dispatcher {
  constructor(byName: Dispatcher['dispatch']) {
    super();
    const others = captureGlobalDispatch();
    this.dispatch = (options, handler) => (isByName(options.origin) ? byName : others)(options, handler);
  }

  /** Does nothing. Some libraries close any dispatcher that they are given, but this one lives as long as its client. */
  override close(): Promise<void>;
  override close(done: () => void): void;
  override close(done?: () => void): Promise<void> | void {
    return done ? queueMicrotask(done) : Promise.resolve();
  }

  /** Does nothing, like `close`. */
  override destroy(error?: Error | null): Promise<void>;
  override destroy(done: () => void): void;
  override destroy(error: Error | null, done: () => void): void;
  override destroy(first?: Error | null | (() => void), second?: () => void): Promise<void> | void {
    const done = typeof first === 'function' ? first : second;
    return done ? this.close(done) : this.close();
  }
}
