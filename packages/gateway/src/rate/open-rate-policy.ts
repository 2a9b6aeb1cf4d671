import type { Refusals } from '@muster/admission';
import type { Clock } from '@muster/base';
import { openLedger } from './ledger.ts';
import { RatePolicy } from './rate-policy.ts';

/** A short window lets a refused client continue within a second. */
const WINDOW_MS = 1000;

type OpenOptions = {
  readonly clock: Clock;
  /** Requests per second for each address, token and user. 0 disables the limit. */
  readonly perSecond: number;
  readonly redisUrl: string;
  readonly role: 'member' | 'gateway';
  readonly userOf?: (token: string) => string | undefined;
  readonly authEnabled?: (() => boolean) | undefined;
  readonly refusals: Refusals;
  readonly log: Parameters<typeof openLedger>[0]['log'];
};

/** The gateway that is given the result also closes it. */
export async function openRatePolicy({
  perSecond,
  redisUrl,
  role,
  log,
  ...rest
}: OpenOptions): Promise<RatePolicy | undefined> {
  if (perSecond === 0) return undefined;
  const window = { max: perSecond, windowMs: WINDOW_MS };
  const { ledger, close } = await openLedger({ ...window, clock: rest.clock, redisUrl, role, log });
  return new RatePolicy({ ...rest, ...window, ledger, close });
}
