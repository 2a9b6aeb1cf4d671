/** Keeps requests from a program that has taken a dead instance's port. `ServerConfirmation` of `@muster/probes` is the real one. */
export type ServerCheck = {
  /** Returns whether a request may be sent at once. Otherwise it must `wait`. */
  admit(): boolean;
  /** Calls `resume` when the request may be sent, or with the error of a failure to connect. */
  wait(resume: (error?: Error) => void): void;
  /** Gives up its connection, unless a request waits. The next request opens another. */
  release(): void;
};
