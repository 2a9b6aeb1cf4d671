import type { Timer } from '@muster/base';
import type { ClientConnection } from '@muster/http2';
import { backgroundTimers } from './timers.ts';

/** Pings while calls are open, because servers refuse other pings. It destroys the connection if a ping is not answered in time. */
export function keepPinging(connection: ClientConnection, intervalMs: number, timeoutMs: number): void {
  let timer: Timer = backgroundTimers.schedule(intervalMs, pingWhenBusy);
  connection.once('close', () => backgroundTimers.cancel(timer));

  function pingWhenBusy(): void {
    if (connection.isIdle) connection.once('busy', ping);
    else ping();
  }

  function ping(): void {
    timer = backgroundTimers.schedule(timeoutMs, () => connection.destroy());
    connection.ping(() => {
      backgroundTimers.cancel(timer);
      timer = backgroundTimers.schedule(intervalMs, pingWhenBusy);
    });
  }
}
