/** A namespace with its lane, and the spelling `~LANE.NAMESPACE` that keys and roles have for the pair. No other file knows it. */

/** A namespace, or one lane in it. */
export type LaneScope = {
  /** The namespace as a request names it. */
  readonly ns: string;
  /** The lane within that namespace. It is absent for the namespace itself. */
  readonly lane?: string | undefined;
};

const LANE_NAMESPACE = /^~([^.]+)\.(.+)$/s;

/**
 * Returns the namespace in whose keys the instances and layers of a lane are kept. No request can name it, so no reader that is unaware of
 * lanes ever finds them, and one prefix is the permission for one lane.
 */
export const toLaneNamespace = (namespace: string, lane: string | undefined): string =>
  lane === undefined ? namespace : `~${lane}.${namespace}`;

/** Reverses `toLaneNamespace`. It does not validate the two names. */
export function parseLaneNamespace(namespace: string): LaneScope {
  const [, lane, ns = namespace] = LANE_NAMESPACE.exec(namespace) ?? [];
  return { ns, lane };
}
