/** Hooks service names into the global dispatcher, which every `fetch` of the process uses. */

import { Dispatcher } from '@muster/calls/undici';
import { Dispatcher1Wrapper, getGlobalDispatcher, setGlobalDispatcher } from '@muster/calls/undici-web';
import type { Off } from '../../core/events.ts';
import { isByName } from './service-names.ts';

type Dispatch = Dispatcher['dispatch'];

/**
 * Libraries bring their own undici. Before version 8 its handlers had other methods, and it left `dispatcher` in the options, which
 * version 8 refuses. Such requests are translated here, where they enter.
 */
export function acceptOlderUndici(dispatch: Dispatch): Dispatch {
  const translator = new Dispatcher1Wrapper({ dispatch } as Dispatcher);
  return (given, handler) => {
    const options = 'dispatcher' in given ? { ...given, dispatcher: undefined } : given;
    return handler.onRequestStart ? dispatch(options, handler) : translator.dispatch(options, handler);
  };
}

/** Gives requests for `http://<service>.muster/…` to `byName`, and all other requests to the global dispatcher. */
export function createNameDispatcher(byName: Dispatch): Dispatcher {
  const others = getGlobalDispatcher();
  const dispatch = acceptOlderUndici((options, handler) =>
    isByName(options.origin) ? byName(options, handler) : others.dispatch(options, handler),
  );
  // Some libraries close any dispatcher that they are given, but this one lives as long as its client.
  const ignore = (...values: unknown[]) => {
    const done = values.find((value) => typeof value === 'function');
    return done ? queueMicrotask(done as () => void) : Promise.resolve();
  };
  return Object.assign(new Dispatcher(), { dispatch, close: ignore, destroy: ignore });
}

/** The last entry of `installed` is the active one. Copies of the SDK share this, since a bundler may make one for each edit. */
const shared = globalThis as { [key: symbol]: { installed: Dispatch[]; installer?: Dispatcher } };
const INSTALLED = Symbol.for('muster.installed');

export const isDispatchInstalled = (): boolean => Boolean(shared[INSTALLED]?.installed.length);

/** Routes every request that names a service to `dispatch`, until the returned function is called. */
export function installDispatch(dispatch: Dispatch): Off {
  const state = (shared[INSTALLED] ??= { installed: [] });
  const { installed } = state;
  // Each installation has an entry of its own, so that removing one twice does not remove another.
  const entry: Dispatch = (options, handler) => dispatch(options, handler);
  installed.push(entry);
  // All clients share one wrapper. It is installed again if the application has replaced the global dispatcher.
  if (getGlobalDispatcher() !== state.installer) {
    const others = getGlobalDispatcher();
    const either = acceptOlderUndici((options, handler) => {
      const byName = isByName(options.origin) && installed.at(-1);
      return byName ? byName(options, handler) : others.dispatch(options, handler);
    });
    state.installer = replaceDispatch(others, either);
    setGlobalDispatcher(state.installer);
  }
  return () => {
    const at = installed.indexOf(entry);
    if (at >= 0) installed.splice(at, 1);
  };
}

/** Replaces only `dispatch`, as undici's `compose` does. */
export function replaceDispatch(dispatcher: Dispatcher, dispatch: Dispatch): Dispatcher {
  return new Proxy(dispatcher, {
    get: (target, key) => (key === 'dispatch' ? dispatch : Reflect.get(target, key, target)),
  });
}
