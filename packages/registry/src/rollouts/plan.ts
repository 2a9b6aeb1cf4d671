/** Computes how the steps of a rollout change a service's rules. */

import {
  type Instance,
  parseSeconds,
  type Rollout,
  type RolloutStart,
  type RouteRule,
  type RouteTarget,
} from '@muster/contract';
import {
  checkValue,
  clearShares,
  FieldError,
  INSTANCE_FIELDS,
  INSTANCE_FILTERS,
  replaceCatchAll,
  setVersionShare,
  splitCatchAll,
} from '@muster/services';
import type { RulesDocument } from '../routing/rules-document.ts';
import { DEADLINE_SECONDS, findNextShare } from './assessment.ts';
import { measureCapacity } from './capacity.ts';
import type { RolloutDecision } from './verdict.ts';

const DEFAULTS = { steps: [5, 25, 50], every: 60 };
/** A route has at most eight targets. The new version needs one target, and all unlisted versions need another. */
const KEPT_TARGETS_MAX = 6;
const ROLLBACKS_KEPT = 16;

/** Returns the rules with which a rollout begins. Throws a `FieldError`. */
export function planStart(
  routes: readonly RouteRule[],
  start: RolloutStart,
  instances: readonly Instance[],
  time: string,
  previous?: Rollout,
) {
  const {
    version,
    steps: given = DEFAULTS.steps,
    every = DEFAULTS.every,
    deadline = DEADLINE_SECONDS,
    accept = [],
  } = start;
  checkValue('version', INSTANCE_FILTERS.version, version);
  if (version.startsWith('^')) throw new FieldError('version', `an exact version, got ${version}`);
  refuseMisspelling(version, instances);
  checkValue('every', INSTANCE_FIELDS.warmup, every);
  checkValue('deadline', INSTANCE_FIELDS.warmup, deadline);
  for (const operation of accept) checkOperation(operation);
  const steps = parseSteps(given);

  const old = listKeptTargets(routes, version, instances);
  const earlierRollbacks = listRollbacks(previous).filter((other) => other !== version);
  const share = steps[0] as number;
  const rollout = { version, steps, every: parseSeconds(every) as number, startedAt: time };
  const reason = `started at ${share} %`;
  const first = setVersionShare(replaceCatchAll(routes, old), version, share, instances);
  return planShare(first.routes, {
    ...rollout,
    ...(accept.length > 0 && { accept }),
    ...(earlierRollbacks.length > 0 && { earlierRollbacks }),
    deadline: parseSeconds(deadline) as number,
    capacity: measureCapacity(version, instances, Date.parse(time)).percent,
    state: 'running',
    share,
    reason,
    changedAt: time,
  });
}

/** A rollout may begin before its version has instances, so only another spelling of a registered version is surely a mistake. */
function refuseMisspelling(version: string, instances: readonly Instance[]): void {
  const registered = new Set(instances.flatMap((instance) => instance.version ?? []));
  if (registered.has(version)) return;
  const meant = [...registered].find((other) => normalizeVersion(other) === normalizeVersion(version));
  if (meant !== undefined)
    throw new FieldError('version', `${meant}, as its instances spell it, got ${JSON.stringify(version)}`);
}

/** Drops the letter case, spaces, a leading `v` and trailing parts that are zero, and reads a comma as a dot. */
function normalizeVersion(version: string): string {
  const plain = version.toLowerCase().replace(/\s/g, '').replaceAll(',', '.');
  return plain.replace(/^v(?=\d)/, '').replace(/(\.0?)+$/, '');
}

function listRollbacks(rollout: Rollout | undefined): string[] {
  const own = rollout?.state === 'rolled-back' ? [rollout.version] : [];
  return [...(rollout?.earlierRollbacks ?? []), ...own].slice(-ROLLBACKS_KEPT);
}

function checkOperation(operation: string): void {
  const isHttp = /^[A-Z-]+ \/[^?]*$/.test(operation);
  const isGrpc = /^\/.+\/.+$/.test(operation);
  if (isHttp || isGrpc || operation === 'other') return;
  throw new FieldError(
    'accept',
    `operations such as "GET /orders/{id}" or "/shop.Cart/Add", got ${operation}`,
  );
}

function parseSteps(given: Rollout['steps']): Rollout['steps'] {
  // With all calls on the new version there is nothing to compare, so a last step of 100 is the promotion.
  const steps = given.at(-1) === 100 ? given.slice(0, -1) : given;
  const isRising = steps.every((step, at) => step > (steps[at - 1] ?? 0) && step < 100);
  if (steps.length === 0 || !isRising)
    throw new FieldError('steps', `rising shares between 0 and 100, such as 5,25,50, got ${given}`);
  return steps;
}

const isRest = ({ weight: _, ...filter }: RouteTarget): boolean => Object.keys(filter).length === 0;

/** Whether a target selects one exact version, and has no other filter. */
const isPlain = ({ version, ...others }: RouteTarget): boolean =>
  version !== undefined && !version.startsWith('^') && isRest(others);

const isRolledBack = (target: RouteTarget): boolean => isPlain(target) && target.weight === 0;

/**
 * The targets of the versions that have instances stay, so that a version which was rolled back or replaced does not get calls again.
 * A version that was rolled back may also return, so the latest of those without instances fill the room that is left.
 */
function listKeptTargets(
  routes: readonly RouteRule[],
  version: string,
  instances: readonly Instance[],
): RouteTarget[] {
  const { local: before, remote } = splitCatchAll(routes);
  const room = KEPT_TARGETS_MAX - remote.length;
  if (room < 0)
    throw new FieldError('routes', `at most ${KEPT_TARGETS_MAX} targets in other clusters during a rollout`);

  const versions = new Set(instances.map((instance) => instance.version));
  const others = before.filter((target) => isPlain(target) && target.version !== version);
  const running = others.filter((target) => versions.has(target.version));
  const gone = others.filter((target) => isRolledBack(target) && !versions.has(target.version));
  const chosen = [...running, ...gone.toReversed()].slice(0, room);
  const kept = [...others.filter((target) => chosen.includes(target)), ...before.filter(isRest)];

  return kept.some(({ weight }) => weight !== 0) ? kept : [...kept.filter((target) => !isRest(target)), {}];
}

/** Returns the rollout after a verdict other than to wait. */
export function planNextStep(rollout: Rollout, { action, ...found }: RolloutDecision, time: string): Rollout {
  const next = { ...rollout, ...found, changedAt: time };
  const share = action === 'repeat' ? rollout.share : findNextShare(rollout);
  if (action === 'roll back' || share === 0) return { ...next, state: 'rolled-back', share: 0 };
  return { ...next, state: share === 100 ? 'promoted' : 'running', share };
}

/** Returns the document in which the rollout's version has its `share`. */
export function planShare(routes: readonly RouteRule[], rollout: Rollout): RulesDocument {
  return {
    ...setVersionShare(routes, rollout.version, rollout.share),
    rollout,
    isPinned: rollout.state === 'promoted' || undefined,
  };
}

/**
 * Ends the preference for a promoted version. The preference would keep all calls on that version's last instance during the next deploy.
 * The versions that were rolled back stay without calls.
 */
export function planUnpin({ routes, rollout }: RulesDocument): RulesDocument {
  const rolledBack = splitCatchAll(routes).local.filter(isRolledBack);
  if (rolledBack.length === 0) return { ...clearShares(routes), rollout };
  return { routes: replaceCatchAll(routes, [...rolledBack, {}]), rollout };
}
