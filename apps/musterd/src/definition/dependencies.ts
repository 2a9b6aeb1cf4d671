/** `depends_on`, as the Compose Specification defines it. */
import { isMap } from '@muster/services';
import type { Dependency } from '@muster/supervisor';
import { checkMembers, parseBoolean, refuse, suggest } from './mistakes.ts';

export const CONDITIONS = ['service_started', 'service_healthy', 'service_completed_successfully'] as const;

export type DependencyCondition = Dependency['condition'];

/** The dependencies of each service in the file, by its key. */
export type DependencyGraph = ReadonlyMap<string, readonly Dependency[]>;

/** Reads a list of keys, or keys with their conditions. `keys` are those of the file. Throws a `FieldError`. */
export function readDependencies(written: unknown, keys: ReadonlySet<string>): Dependency[] {
  if (written === undefined) return [];
  if (isMap(written))
    return Object.entries(written).map(([key, options]) => readDependency(key, options, keys));

  const items = [written].flat();
  if (items.some((item) => typeof item !== 'string'))
    refuse('depends_on', 'expected a list of services, or services with their conditions and without dashes');
  return items.map((key) => readDependency(key as string, {}, keys));
}

function readDependency(key: string, options: unknown, keys: ReadonlySet<string>): Dependency {
  const field = `depends_on.${key}`;
  if (!keys.has(key)) refuse(field, `the file has no service ${key}: ${suggest(key, [...keys])}`);
  if (!isMap(options)) refuse(field, 'expected a condition, as in { condition: service_healthy }');
  checkMembers(field, options, ['condition', 'required', 'restart']);

  const { condition: word = 'service_started', required = 'true', restart = 'false' } = options;
  const condition = CONDITIONS.find((known) => known === word);
  if (!condition)
    refuse(`${field}.condition`, `there is no condition ${word}: ${suggest(String(word), CONDITIONS)}`);
  return {
    key,
    condition,
    isRequired: parseBoolean(`${field}.required`, required),
    restarts: parseBoolean(`${field}.restart`, restart),
  };
}

/** Returns cycles that share no service, and at least one if there is any. A cycle ends with the key with which it begins. */
export function listCycles(graph: DependencyGraph): string[][] {
  const cycles: string[][] = [];
  const visited = new Set<string>();
  // The search has a stack of its own, because a chain of services may be longer than that of calls.
  const stack: { readonly key: string; readonly rest: Iterator<Dependency, undefined> }[] = [];
  const depths = new Map<string, number>();
  const enter = (key: string) => {
    visited.add(key);
    depths.set(key, stack.length);
    stack.push({ key, rest: (graph.get(key) ?? []).values() });
  };

  for (const start of [...graph.keys()].reverse()) {
    if (!visited.has(start)) enter(start);
    for (let top = stack.at(-1); top; top = stack.at(-1)) {
      const next = top.rest.next().value?.key;
      if (next === undefined) {
        depths.delete(top.key);
        stack.pop();
      } else if (depths.has(next)) {
        cycles.push([...stack.slice(depths.get(next)).map(({ key }) => key), next]);
        stack.length = 0;
        depths.clear();
      } else if (!visited.has(next)) enter(next);
    }
  }
  return cycles.reverse();
}

export function refuseCycle(cycle: readonly string[]): never {
  const advice =
    'Remove one of these dependencies. A call needs none, because it waits for a service that is starting';
  refuse('depends_on', `there is a cycle: ${cycle.join(' -> ')}. ${advice}`);
}

/** Returns the keys together with all that they depend on, directly or not. */
export function addDependencies(graph: DependencyGraph, keys: readonly string[]): string[] {
  const needed = new Set(keys);
  for (const key of needed) for (const dependency of graph.get(key) ?? []) needed.add(dependency.key);
  return [...needed];
}

/** Returns the conditions for which any service waits, by the key of the service that is to meet them. */
export function listAwaited(graph: DependencyGraph): ReadonlyMap<string, ReadonlySet<DependencyCondition>> {
  const awaited = new Map<string, Set<DependencyCondition>>();
  for (const { key, condition } of [...graph.values()].flat())
    awaited.set(key, (awaited.get(key) ?? new Set<DependencyCondition>()).add(condition));
  return awaited;
}

/** Puts each key after those that it depends on, and otherwise keeps the order. The graph has no cycle. */
export function sortByDependencies(graph: DependencyGraph, keys: readonly string[]): string[] {
  const sorted = new Set<string>();
  const visit = (key: string) => {
    if (sorted.has(key)) return;
    for (const dependency of graph.get(key) ?? []) visit(dependency.key);
    sorted.add(key);
  };
  for (const key of keys) visit(key);
  return [...sorted].flatMap((key) => keys.filter((given) => given === key));
}
