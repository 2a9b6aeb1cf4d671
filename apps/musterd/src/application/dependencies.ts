/** `depends_on`, as the Compose Specification defines it. */
import { isMap } from '@muster/services';
import type { Dependency } from '@muster/supervisor';
import { checkMembers, parseBoolean, refuse, suggest } from './mistakes.ts';

export const CONDITIONS = ['service_started', 'service_healthy', 'service_completed_successfully'] as const;

/** The dependencies of each service in the file, by its key. */
export type DependencyGraph = ReadonlyMap<string, readonly Dependency[]>;

/** Reads a list of keys, or keys with their conditions. `keys` are those of the file. Throws a `FieldError`. */
export function readDependencies(written: unknown, keys: readonly string[]): Dependency[] {
  if (written === undefined) return [];
  if (isMap(written))
    return Object.entries(written).map(([key, options]) => readDependency(key, options, keys));

  const items = [written].flat();
  if (items.some((item) => typeof item !== 'string'))
    refuse('depends_on', 'expected a list of services, or services with their conditions and without dashes');
  return items.map((key) => readDependency(key as string, {}, keys));
}

function readDependency(key: string, options: unknown, keys: readonly string[]): Dependency {
  const field = `depends_on.${key}`;
  if (!keys.includes(key)) refuse(field, `the file has no service ${key}: ${suggest(key, keys)}`);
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

/** Throws a `FieldError` if a service depends on itself, directly or not. */
export function checkNoCycle(graph: DependencyGraph, key: string): void {
  const paths = new Map([[key, [key]]]);
  // Iterating over a map also visits what is added meanwhile.
  for (const [reached, path] of paths) {
    for (const { key: next } of graph.get(reached) ?? []) {
      if (next === key) {
        const advice =
          'Remove one of these dependencies. A call needs none, because it waits for a service that is starting';
        refuse('depends_on', `there is a cycle: ${[...path, key].join(' -> ')}. ${advice}`);
      }
      if (!paths.has(next)) paths.set(next, [...path, next]);
    }
  }
}

/** Returns the keys together with all that they depend on, directly or not. */
export function addDependencies(graph: DependencyGraph, keys: readonly string[]): string[] {
  const needed = new Set(keys);
  for (const key of needed) for (const dependency of graph.get(key) ?? []) needed.add(dependency.key);
  return [...needed];
}

/** Tells whether any service waits for `key` to meet a condition. */
export function isAwaited(graph: DependencyGraph, key: string, condition: Dependency['condition']): boolean {
  return [...graph.values()]
    .flat()
    .some((dependency) => dependency.key === key && dependency.condition === condition);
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
