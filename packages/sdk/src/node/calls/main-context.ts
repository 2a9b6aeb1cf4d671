/**
 * Jest runs each test file in a `vm` context with globals of its own, but lends it the `fetch` of the main context. That
 * `fetch` reads the main context's global dispatcher, and recognizes only the main context's errors.
 */
import { runInThisContext } from 'node:vm';
import type { Dispatcher } from 'undici';

const main = runInThisContext('globalThis') as typeof globalThis;

/** The main context's `globalThis`, if this code runs in another context. */
export const mainContext = main.Object === Object ? undefined : main;

/** `fetch` would turn an error of this context into text. It gets one of its own, with the same code and the original as its cause. */
export function keepErrorsFor(handler: Dispatcher.DispatchHandler): void {
  if (!mainContext || handler instanceof Object) return;
  const { onError, onResponseError } = handler as Dispatcher.DispatchHandler;
  const own: Dispatcher.DispatchHandler = handler;
  if (onError) own.onError = (error) => onError.call(own, ofMainContext(error));
  if (onResponseError) {
    own.onResponseError = (controller, error) => onResponseError.call(own, controller, ofMainContext(error));
  }
}

function ofMainContext(error: Error): Error {
  if (!(error instanceof Error)) return error;
  const { name, code } = error as NodeJS.ErrnoException;
  return Object.assign(new main.Error(error.message, { cause: error }), { name, code });
}

/** Undoes the wrapping of `keepErrorsFor`. */
export function unwrapError(error: unknown): unknown {
  return mainContext && error instanceof mainContext.Error ? (error.cause ?? error) : error;
}
