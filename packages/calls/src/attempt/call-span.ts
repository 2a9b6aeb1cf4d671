import type { Instance } from '@muster/contract';

/** A span observes a call, from the wait for the instances through all attempts to the end of the response. */
export type CallSpan = {
  /** These headers, with lowercase names, make the span the parent of the instance's spans. */
  readonly headers: Readonly<Record<string, string>>;
  /** Records the start of an attempt. */
  tried(instance: Instance): void;
  /** Names the instance that gets the request. If several attempts are connecting, that need not be the instance that was tried last. */
  goesTo(instance: Instance): void;
  /** Records an attempt that has failed without a response. */
  attemptFailed(instance: Instance, error: unknown): void;
  answered(status: number): void;
  /** Ends the span, with an error if the call's outcome is one. Calling `end` again has no effect. */
  end(error?: unknown): void;
  /** Runs `dispatch` hidden from any instrumentation of undici, which would add a second `traceparent` header and so make both invalid. */
  suppress(dispatch: () => void): void;
};
