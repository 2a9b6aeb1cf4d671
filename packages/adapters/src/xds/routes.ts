/**
 * Carries traffic rules over xDS. Shares are weights within one assignment, so they change without a change of routes, and no
 * cluster is empty while the service has an instance. A target's own assignment follows the catch-all route. Each route before
 * that one has a further target, such as `0a1b2c3d4e5f~orders`, which is named after its conditions. Once the route has gone,
 * that target has the same endpoints as the service's own, so a client that still uses it loses no call.
 */
import { hash } from 'node:crypto';
import type { Rules } from '@muster/contract';
import type { Snapshot } from '@muster/registry';
import { type CompiledRoute, findCatchAll, type RouteConditions } from '@muster/services';
import type { DiscoveryRequest } from './gen/xds_pb.js';

type HeaderMatcher = { readonly name: string; readonly stringMatch: { readonly exact: string } };
type Match = { readonly prefix: string; readonly headers: HeaderMatcher[] };

/** A route with conditions or affinity. `label` stands before the name of a service or a target to name those of the route. */
export type Branch = { readonly label: string; readonly match: Match; readonly affinity?: Rules['affinity'] };

export const NO_BRANCHES: readonly Branch[] = [];

/** Returns the label that a name begins with, which may be empty, and the rest. */
export function splitLabel(name: string): [label: string, rest: string] {
  const [label = ''] = /^(?:ring~)?[\da-f]{12}~/.exec(name) ?? [];
  return [label, name.slice(label.length)];
}

/** A target's name says whether it uses ring hash, so that no cluster ever changes its policy. */
export const isHashed = (name: string): boolean => name.startsWith('ring~');

export const toHashPolicy = ({ header, cookie }: Rules['affinity'] = {}) =>
  header ? [{ header: { headerName: header } }] : cookie ? [{ cookie: { name: cookie } }] : [];

/** Each row adds one condition of a route to Envoy's `RouteMatch`. CONTRIBUTING.md shows how to add a row. */
export const XDS_CONDITIONS: {
  [Name in keyof RouteConditions]: (match: Match, value: RouteConditions[Name]) => Match;
} = {
  pathPrefix: (match, prefix) => ({ ...match, prefix }),
  headers: (match, headers) => Object.entries(headers).reduce(requireHeader, match),
};

function requireHeader(match: Match, [name, exact]: [string, string]): Match {
  return { ...match, headers: [...match.headers, { name, stringMatch: { exact } }] };
}

function toBranch(rule: Partial<RouteConditions>, affinity?: Rules['affinity']): Branch {
  let match: Match = { prefix: '', headers: [] };
  for (const name of Object.keys(XDS_CONDITIONS) as (keyof RouteConditions)[])
    if (rule[name] !== undefined) match = XDS_CONDITIONS[name](match, rule[name] as never);
  const label = `${affinity ? 'ring~' : ''}${hash('sha256', JSON.stringify(match)).slice(0, 12)}~`;
  return { label, match, affinity };
}

/** Returns the routes before the catch-all one, and with affinity that one too. It returns `before` if they are the same. */
export function listBranches({ routes = [], affinity }: Snapshot['states'][number], before = NO_BRANCHES) {
  const last = findCatchAll(routes);
  const branches = routes.slice(0, last && routes.indexOf(last)).map(({ rule }) => toBranch(rule, affinity));
  if (affinity) branches.push(toBranch({}, affinity));
  if (branches.length === 0) return NO_BRANCHES;
  return JSON.stringify(branches) === JSON.stringify(before) ? before : branches;
}

/** Returns the route that has a label, if there still is one. */
export const findLabelled = (routes: readonly CompiledRoute[] | undefined, label: string) =>
  label === '' ? undefined : routes?.find(({ rule }) => label.endsWith(toBranch(rule).label));

/** The branches of each target that has any, by its name. */
type BranchTable = ReadonlyMap<string, readonly Branch[]>;

/** Tracks which routes a client has. gRPC gets them in its listeners, and Envoy in its route configuration. */
export class SentRoutes {
  nonce = '';
  #sent: BranchTable = new Map();
  #accepted = this.#sent;

  /** Notes a response. A repeated one needs no further answer. */
  note(nonce: string, table: BranchTable): void {
    if (nonce === this.nonce && this.#accepted === this.#sent) this.#accepted = table;
    this.nonce = nonce;
    this.#sent = table;
  }

  settle({ responseNonce, errorDetail }: DiscoveryRequest): void {
    if (responseNonce === this.nonce && errorDetail === undefined) this.#accepted = this.#sent;
  }

  isSent(name: string, branches: readonly Branch[]): boolean {
    return (this.#sent.get(name) ?? NO_BRANCHES) === branches;
  }

  isAccepted(name: string, branches: readonly Branch[]): boolean {
    return this.isSent(name, branches) && (this.#accepted.get(name) ?? NO_BRANCHES) === branches;
  }
}
