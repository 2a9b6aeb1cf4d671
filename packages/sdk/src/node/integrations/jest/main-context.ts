/**
 * Jest runs each test file in a `vm` context with globals of its own, but lends it the `fetch` of the main context. That
 * `fetch` reads the main context's global dispatcher, and recognizes only the main context's errors.
 */
import { runInThisContext } from 'node:vm';
import type { Dispatcher } from 'undici';
import { MusterError } from '../../../core/errors.ts';
import { replaceDispatch } from '../../calls/global-dispatcher.ts';
import { isByName } from '../../calls/service-names.ts';
import { GLOBAL_DISPATCHER } from '../../process/private-names.ts';
import type { Integration } from '../integration.ts';

const main = runInThisContext('globalThis') as typeof globalThis & Record<symbol, Dispatcher | undefined>;

const inOtherContext: Integration = {
  /** The main context outlives a test file of Jest's, so it gets its dispatcher back. */
  install({ dispatch }) {
    let isInstalled = true;
    // Node sets its dispatcher when it first loads a class of `fetch`.
    const before = main.Response && main[GLOBAL_DISPATCHER];
    if (!before) return () => {};

    const own = replaceDispatch(before, (options, handler) =>
      isInstalled && isByName(options.origin)
        ? dispatch(options, handler)
        : before.dispatch(options, handler),
    );
    main[GLOBAL_DISPATCHER] = own;
    return () => {
      isInstalled = false;
      if (main[GLOBAL_DISPATCHER] === own) main[GLOBAL_DISPATCHER] = before;
    };
  },
  wrapDispatch: (next) => (options, handler) => {
    if (!(handler instanceof Object)) convertErrors(handler);
    return next(options, handler);
  },
  wrapFetch: (next) => async (input, init) => {
    try {
      return await next(input, init);
    } catch (error) {
      const { cause } = Object(error);
      throw cause instanceof main.Error && cause.cause instanceof MusterError ? cause.cause : error;
    }
  },
};

/** Jest declares the name `jest` in every CommonJS module, which the bundle is. */
export const jestContext: Integration = main.Object === Object ? {} : inOtherContext;

/** `fetch` would turn an error of this context into text. It gets one of its own, with the same code and the original as its cause. */
function convertErrors(handler: Dispatcher.DispatchHandler): void {
  const { onResponseError } = handler;
  if (onResponseError)
    handler.onResponseError = (controller, error) =>
      onResponseError.call(handler, controller, toMainContext(error));
}

function toMainContext(error: Error): Error {
  if (!(error instanceof Error)) return error;
  const { name, code } = error as NodeJS.ErrnoException;
  return Object.assign(new main.Error(error.message, { cause: error }), { name, code });
}
