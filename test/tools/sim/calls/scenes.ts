/** What must hold when instances queue. Each seed draws a setting for one of the invariants. */
import { Prng } from '@muster/base';
import { SCENE_EXCUSES } from './excuses.ts';
import type { Invariant, Violation } from './invariants.ts';
import { LIMITS } from './limits.ts';
import { type Measured, runScene, type Setting } from './queues.ts';
import type { Tally } from './tally.ts';

export const SCENE_INVARIANTS: readonly Invariant[] = ['slow', 'shares', 'probes', 'overhead'];

export const BUSY_SCENES = ['even', 'uneven', 'noisy', 'blocking'] as const;
export const USUAL_SETTING: Setting = {
  scene: 'even',
  callers: 60,
  weights: Array(12).fill(1),
  load: 0.85,
  roundTripMs: 0.6,
  silent: 0,
  seconds: 12,
};

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);

function checkLatency(setting: Setting, { medianMs, p99Ms }: Measured, seed: number): Violation | undefined {
  const best = runScene(setting, seed, 'all-knowing');
  const { median, p99 } = LIMITS.latency;
  if (medianMs <= median * best.medianMs && p99Ms <= p99 * best.p99Ms) return undefined;
  const format = (...times: number[]) => times.map(Math.round).join(' and ');
  const text = `${format(medianMs, p99Ms)} ms, against ${format(best.medianMs, best.p99Ms)} ms`;
  return { invariant: 'slow', text };
}

function checkOverhead(setting: Setting, own: Measured, seed: number): Violation | undefined {
  const plain = runScene({ ...setting, silent: setting.weights.length }, seed);
  const { spare, median } = LIMITS.overhead;
  if (own.probing <= spare && own.medianMs <= median * plain.medianMs) return undefined;
  const text = `probes took ${own.probing} of the spare time, and calls ${own.medianMs} ms instead of ${plain.medianMs}`;
  return { invariant: 'overhead', text };
}

function checkShares({ weights }: Setting, { shares, calls }: Measured): Violation | undefined {
  const { part, deviations } = LIMITS.weights;
  for (const [i, share] of shares.entries()) {
    const due = (weights[i] as number) / sum(weights);
    const margin = part * Math.min(due, 1 - due) + deviations * Math.sqrt((due * (1 - due)) / calls);
    if (Math.abs(share - due) > margin)
      return { invariant: 'shares', text: `i${i} got ${share.toFixed(3)} instead of ${due.toFixed(3)}` };
  }
  return undefined;
}

function checkProbes({ scene, silent }: Setting, { probes, calls }: Measured): Violation | undefined {
  const isWasteful = sum(probes.slice(0, silent)) > 0 || (scene === 'unqueued' && sum(probes) > calls);
  return isWasteful ? { invariant: 'probes', text: `${probes} probes for ${calls} calls` } : undefined;
}

function drawSetting(prng: Prng): { readonly setting: Setting; readonly isAboutLatency: boolean } {
  const [callers, count] = prng.pick([
    [1, 6],
    [10, 6],
    [60, 12],
    [150, 12],
  ] as const);
  const usual = { ...USUAL_SETTING, callers, weights: Array(count).fill(1), seconds: 4 };
  const kind = prng.pick(['latency', 'latency', 'weights', 'weights', 'silent', 'speed', 'speed'] as const);
  // The calls take up to 90 % of the callers' event loop.
  const speed = (count / 12) * (0.45 + 0.55 * prng.float() ** 2);
  if (kind === 'speed')
    return { setting: { ...usual, scene: prng.pick(BUSY_SCENES), speed }, isAboutLatency: true };
  if (kind === 'latency')
    return { setting: { ...usual, scene: prng.pick(BUSY_SCENES) }, isAboutLatency: true };
  const weights = prng.pick([
    [95, 5],
    [1, 1, 1, 3],
    [10, 10, 1],
    [1, 2],
  ]);
  const scene = prng.pick(['even', 'unqueued', 'blocking'] as const);
  // An event loop is as quick with any weight, so the heaviest instance limits the service. If it is often busy, it rightly loses calls.
  const usable = scene === 'blocking' ? (0.5 * sum(weights)) / Math.max(...weights) / weights.length : 1;
  const setting: Setting =
    kind === 'silent'
      ? { ...usual, scene, silent: count / 2 }
      : { ...usual, scene, weights, load: usable * prng.pick([0.1, 0.3, 0.6, 0.85]), seconds: 8 };
  return { setting, isAboutLatency: false };
}

export function runSceneSeed(seed: number, tally: Tally) {
  const { setting, isAboutLatency } = drawSetting(new Prng(`scene ${seed}`));
  const checkTimes = setting.speed ? checkOverhead : checkLatency;
  const check = isAboutLatency ? checkTimes : checkShares;
  const measured = runScene(setting, seed);
  const passes = (other: number) => !check(setting, runScene(setting, other), other);
  const suspected = check(setting, measured, seed);
  const isExcused = suspected && tally.excuse(suspected.invariant, SCENE_EXCUSES, { seed, passes });
  const violation = checkProbes(setting, measured) ?? (isExcused ? undefined : suspected);
  return { violation, timeline: [JSON.stringify(setting)] };
}
