/** The document that is stored under the key of a service's rules. */
import { orElse, utf8Text } from '@muster/base';
import { passedBound, type Rollout, type Rules } from '@muster/contract';
import { DOCUMENT_BOUNDS, parseRules, type Shares } from '@muster/services';

/** A rollout and the routes that it has set change in one write. */
export type RulesDocument = Shares & {
  readonly affinity?: Rules['affinity'];
  readonly rollout?: Rollout | undefined;
  /** A promotion has left the route that takes every request, and it is removed when no other version is left. */
  readonly isPinned?: true | undefined;
};

/** Returns `undefined` unless the routes are valid: a client may write anything there. */
export function decodeRules(value: Uint8Array): RulesDocument | undefined {
  return orElse(() => {
    const { routes, affinity, canary, rollout, isPinned } = JSON.parse(
      passedBound(value, DOCUMENT_BOUNDS) ? '' : utf8Text(value),
    );
    return {
      ...parseRules({ routes, affinity, canary }),
      rollout: isRollout(rollout) ? rollout : undefined,
      isPinned: isPinned === true || undefined,
    };
  }, undefined);
}

function isRollout(value: Partial<Rollout> | undefined): value is Rollout {
  const { version, state, reason, startedAt, changedAt, share, every, steps, accept = [] } = value ?? {};
  const hasTexts = [version, state, reason, startedAt, changedAt].every((field) => typeof field === 'string');
  return (
    hasTexts &&
    Array.isArray(accept) &&
    Array.isArray(steps) &&
    [share, every, ...steps].every(Number.isFinite)
  );
}
