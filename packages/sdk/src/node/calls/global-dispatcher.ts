/** Hooks service names into the global dispatcher, which every `fetch` of the process uses. */

import type { Off } from '../../core/events.ts';
import { Agent, type Dispatcher, getGlobalDispatcher, setGlobalDispatcher } from '../transport/undici.ts';
import { mainContext } from './main-context.ts';

type Dispatch = Dispatcher['dispatch'];

/** undici 8 and Node 26 read this symbol. undici 7 sets it along with its own, but does not read it. */
const OF_UNDICI_8 = Symbol.for('undici.globalDispatcher.2');
const OF_UNDICI_7 = Symbol.for('undici.globalDispatcher.1');

/** Captures the current global dispatchers, and routes each handler to the one of its undici generation. */
export function globalDispatch(): Dispatch {
  const old = getGlobalDispatcher();
  const current = (globalThis as { [OF_UNDICI_8]?: Dispatcher })[OF_UNDICI_8] ?? new Agent();
  return (options, handler) => (handler.onRequestStart ? current : old).dispatch(options, handler);
}

/** The last entry of `installed` is the active one. Copies of the SDK share this, since a bundler may make one for each edit. */
const shared = globalThis as { [key: symbol]: { installed: Dispatch[]; installer?: Dispatcher } };
const INSTALLED = Symbol.for('muster.installed');

export const isDispatchInstalled = (): boolean => Boolean(shared[INSTALLED]?.installed.length);

/** Routes every request whose origin satisfies `isOurs` to `dispatch`, until the returned function is called. */
export function installDispatch(dispatch: Dispatch, isOurs: (origin: unknown) => boolean): Off {
  const state = (shared[INSTALLED] ??= { installed: [] });
  const { installed } = state;
  installed.push(dispatch);
  // All clients share one wrapper. It is installed again if the application has replaced the global dispatcher.
  if (getGlobalDispatcher() !== state.installer) {
    const others = globalDispatch();
    const either: Dispatch = (options, handler) =>
      ((isOurs(options.origin) && installed.at(-1)) || others)(options, handler);
    state.installer = withDispatch(getGlobalDispatcher(), either);
    setGlobalDispatcher(state.installer);
  }
  const offs = installInMainContext(dispatch, isOurs);
  return () => {
    const at = installed.indexOf(dispatch);
    if (at >= 0) installed.splice(at, 1);
    for (const off of offs) off();
  };
}

/** The main context outlives a test file of Jest's, so it gets its dispatchers back. */
function installInMainContext(dispatch: Dispatch, isOurs: (origin: unknown) => boolean): Off[] {
  // Node sets its dispatchers when it first loads a class of `fetch`.
  if (!mainContext?.Response) return [];
  const main = mainContext as unknown as Record<symbol, Dispatcher | undefined>;
  return [OF_UNDICI_7, OF_UNDICI_8].flatMap((key) => {
    const before = main[key];
    if (!before) return [];
    let isInstalled = true;
    const own = withDispatch(before, (options, handler) =>
      isInstalled && isOurs(options.origin) ? dispatch(options, handler) : before.dispatch(options, handler),
    );
    main[key] = own;
    return () => {
      isInstalled = false;
      if (main[key] === own) main[key] = before;
    };
  });
}

/** Replaces only `dispatch`, as undici's `compose` does. */
function withDispatch(dispatcher: Dispatcher, dispatch: Dispatch): Dispatcher {
  return new Proxy(dispatcher, {
    get: (target, key) => (key === 'dispatch' ? dispatch : Reflect.get(target, key, target)),
  });
}
