import type { Clock } from '@muster/base';
import type { KeptAlive } from '@muster/contract';
import type { Connection } from '../transport/connection.ts';
import type { Endpoints } from '../transport/endpoints.ts';

/** Chooses how a renewal travels. It settles like `overHttp`, unless another way succeeds first. */
export type RenewalRoute = (
  ids: readonly string[],
  times: { readonly hedgeDelayMs: number; readonly lingerMs: number },
  overHttp: () => Promise<readonly KeptAlive[]>,
) => Promise<readonly KeptAlive[]>;

/**
 * Renews on the client's socket if that is open and free, and its server knows how. After any problem, or `hedgeDelayMs`
 * of silence, the renewal also goes over HTTP, which logs in again and tries the other members.
 */
export function renewOverSocket(connection: Connection, endpoints: Endpoints, clock: Clock): RenewalRoute {
  return (ids, { hedgeDelayMs, lingerMs }, overHttp) => {
    const link = connection.status.state === 'open' && connection.link();
    if (!link || link.onRenewed || ids.length > (link.welcome?.limits.leases ?? 0)) return overHttp();
    return new Promise((resolve, reject) => {
      let isOverHttp = false;
      const stopWaiting = (): void => {
        clock.cancel(timer);
        off();
      };
      const giveUp = (isMemberAtFault: boolean): void => {
        stopWaiting();
        if (isMemberAtFault) endpoints.failed(link.endpoint);
        if (!isOverHttp) overHttp().then(resolve, reject);
        isOverHttp = true;
      };
      const timer = clock.schedule(hedgeDelayMs, () => giveUp(true));
      const off = connection.onStatus(() => giveUp(false));
      link.onRenewed = (frame) => {
        link.onRenewed = undefined;
        const problem = frame.problem ?? frame.results.find((result) => result.problem)?.problem;
        if (problem) return giveUp(problem.status >= 500);
        stopWaiting();
        resolve(frame.results);
      };
      link.authorize().then(
        () => link.send({ t: 'renew', ids, lingerMs }),
        () => {
          link.onRenewed = undefined;
          giveUp(false);
        },
      );
    });
  };
}
