/** Tests instances against the filters of lookups and of rules. The filter `version` is an exact text, or a caret range as in npm. */

import { type Instance, type InstanceFilter, LOCAL_CLUSTER } from '@muster/contract';
import Range from 'semver/classes/range.js';
import { CARET_RANGE } from './instance-schema.ts';

/** Matches the part of a version that ranges compare. Its length is bounded, because a direct write to the store can set any text. */
const VERSION = /^v?(\d{1,9}(?:\.\d{1,9}){0,3})(?:-([^+]{1,64}))?/;

/** Compiles a filter into a test of whether an instance meets all of the filter's conditions. */
export function instanceMatcher(filter: InstanceFilter): (instance: Instance) => boolean {
  const { status, health, zone, cluster, tag } = filter;
  const matchesVersion = filter.version === undefined ? undefined : compileVersionFilter(filter.version);
  const metadata = Object.entries(filter.metadata ?? {});
  return (instance) => {
    if (status && !status.includes(instance.status)) return false;
    if (health && !health.includes(instance.health)) return false;
    if (zone !== undefined && instance.zone !== zone) return false;
    if (cluster !== undefined && (instance.cluster ?? LOCAL_CLUSTER) !== cluster) return false;
    if (matchesVersion && !matchesVersion(instance.version)) return false;
    if (tag && !tag.every((wanted) => instance.tags.includes(wanted))) return false;
    return metadata.every(([name, value]) => instance.metadata[name] === value);
  };
}

/** Compiles a filter into a test of versions. A range reads a short version such as `2.1` as `2.1.0`. */
export function compileVersionFilter(filter: string): (version: string | undefined) => boolean {
  if (!CARET_RANGE.test(filter)) return (version) => version === filter;
  const least = normalize(filter.slice(1));
  const range = new Range(`^${least.prerelease ? least.full : least.given}`, { loose: true });
  // The instances of a service mostly have the same version, so the last answer is kept.
  let last = { version: '', matches: false };
  return (version = '') => {
    if (version === last.version) return last.matches;
    const { full, fourth } = normalize(version);
    last = { version, matches: range.test(full) && (full !== least.full || fourth >= least.fourth) };
    return last.matches;
  };
}

/** Rewrites a version for semver, which knows no fourth number, and only letters, digits and hyphens in labels. */
function normalize(version: string) {
  const [, numbers = '', prerelease] = VERSION.exec(version) ?? [];
  const parts = numbers.split('.');
  const labels = prerelease?.split('.').map((label) => label.replace(/[^A-Za-z\d]|^$/g, '-'));
  const full =
    [...parts.slice(0, 3), '0', '0'].slice(0, 3).join('.') + (labels ? `-${labels.join('.')}` : '');
  return { given: parts.slice(0, 3).join('.'), full, prerelease, fourth: Number(parts[3] ?? 0) };
}

/** Splits a name such as `orders.eu.cluster` into a service and a cluster. Any other name stands for a service alone. */
export function splitClusterName(name: string): { readonly service: string; readonly cluster?: string } {
  const [, service, cluster] = (name.endsWith('.cluster') && /^(.+)\.([^.]+)\.cluster$/.exec(name)) || [];
  return service && cluster ? { service, cluster } : { service: name };
}
