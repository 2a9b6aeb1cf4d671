import type { Clock, Timer } from '@muster/base';
import type { Off } from '../core/events.ts';
import type { Connection } from '../transport/connection.ts';

/** A page that is hidden for this long closes its socket. Browsers throttle the timers of hidden pages anyway. */
const HIDDEN_PAUSE_MS = 60_000;

/** Pauses the connection while the page is hidden, and wakes it when the page is shown or the network returns. */
export function followVisibility(connection: Connection, clock: Clock): Off {
  if (typeof document === 'undefined') return () => {};
  let timer: Timer | undefined;
  const stopTimer = () => {
    if (timer) clock.cancel(timer);
    timer = undefined;
  };
  const onVisibility = () => {
    stopTimer();
    if (document.visibilityState === 'hidden') {
      timer = clock.schedule(HIDDEN_PAUSE_MS, () => connection.pause());
    } else {
      connection.resume();
      connection.nudge();
    }
  };
  const onOnline = () => connection.nudge();
  // The option `signal` would do, but jsdom, in which components are tested, refuses Node's signals.
  const listen = (method: 'addEventListener' | 'removeEventListener') => {
    document[method]('visibilitychange', onVisibility);
    for (const event of ['online', 'pageshow']) globalThis[method]?.(event, onOnline);
  };
  listen('addEventListener');
  return () => {
    stopTimer();
    listen('removeEventListener');
  };
}
