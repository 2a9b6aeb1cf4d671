/** The calls that the SDKs and the proxy carry during an upgrade, and the rule that those calls must follow. */
import { setTimeout as sleep } from 'node:timers/promises';

export const VERSIONS = { stable: '1.0.0', canary: '2.0.0' };
const BETA = { 'x-beta': '1' };
export const RULES = { routes: [{ headers: BETA, to: [{ version: VERSIONS.canary }] }] };
export const PAUSE_MS = 50;

type Send = (init: { headers: Record<string, string>; signal: AbortSignal }) => Promise<Response>;

/** Sends GETs until the signal fires, and reports each that fails. Every other call is a tester's, and must reach the canary. */
export async function keepCalling(send: Send, report: (fault: string) => void, signal: AbortSignal) {
  for (let isTester = false; !signal.aborted; isTester = !isTester) {
    try {
      const response = await send({ headers: isTester ? BETA : {}, signal: AbortSignal.timeout(30_000) });
      const text = await response.text();
      if (!response.ok) report(`a call got ${response.status} ${text}`);
      else if (isTester && text !== VERSIONS.canary) report(`a tester's call reached ${text}`);
    } catch (error) {
      report(`a call failed: ${error} ${(error as Error).cause ?? ''}`);
    }
    await sleep(PAUSE_MS);
  }
}
