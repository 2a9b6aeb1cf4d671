import type { ServiceView } from '@muster/sdk';

type Shared = { readonly view: Promise<ServiceView>; readonly abort: AbortController; users: number };

/** Shares one view of a service among all channels to it. */
export class SharedViews {
  readonly #discover: (name: string, signal: AbortSignal) => Promise<ServiceView>;
  readonly #views = new Map<string, Shared>();

  constructor(discover: (name: string, signal: AbortSignal) => Promise<ServiceView>) {
    this.#discover = discover;
  }

  /** Every `join` must be paired with a `leave`. */
  join(name: string): Promise<ServiceView> {
    const shared = this.#views.get(name) ?? this.#open(name);
    shared.users++;
    return shared.view;
  }

  leave(name: string, view: Promise<ServiceView>): void {
    const shared = this.#views.get(name);
    // A view that failed to open has been removed already.
    if (shared?.view !== view || --shared.users > 0) return;
    this.#views.delete(name);
    shared.abort.abort();
    view.then((opened) => opened.close()).catch(() => {});
  }

  #open(name: string): Shared {
    const abort = new AbortController();
    const shared = { view: this.#discover(name, abort.signal), abort, users: 0 };
    this.#views.set(name, shared);
    shared.view.catch(() => {
      if (this.#views.get(name) === shared) this.#views.delete(name);
    });
    return shared;
  }
}
