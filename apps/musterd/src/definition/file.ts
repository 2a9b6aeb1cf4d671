/** Reads `muster.yaml`. docs/reference/application.md describes the file. */
import { checkValues } from '@muster/services';
import type { Dependency, ServiceSpec } from '@muster/supervisor';
import { ORIGIN_FIELDS } from '../proxy/options.ts';
import { createScope, expand } from '../supervisor/references.ts';
import { FOLDER_FIELDS } from './configs.ts';
import {
  addDependencies,
  type DependencyGraph,
  listAwaited,
  listCycles,
  readDependencies,
  refuseCycle,
} from './dependencies.ts';
import { ApplicationFile } from './document.ts';
import { listHostWarnings } from './host-names.ts';
import { refuse, suggest } from './mistakes.ts';
import { type ApplicationSource, type DeclaredService, readService } from './service.ts';
import { listTexts, readDotEnv, refuseVariable, type Variables } from './variables.ts';

/** Returns the services with these keys, or else all. Throws a `CommandFailure` that has a line for each mistake. */
export function readApplication(
  source: ApplicationSource,
  keys: readonly string[],
  { withDependencies = false } = {},
): ServiceSpec[] {
  const file = new ApplicationFile(source.file);
  const { services } = file;
  const names = new Map(
    Object.entries(services).map(([key, fields]) => [key, String(Object(fields).name ?? key)]),
  );
  const registered = new Set(names.values());
  const graph = readGraph(file);

  // Several services may load one env file, whose warnings are told once.
  const warnings = new Set<string>();
  const collecting = { ...source, warn: (text: string) => warnings.add(text) };
  const dotEnv = readDotEnv(collecting);
  const project = {
    graph,
    awaited: listAwaited(graph),
    dotEnv,
    scope: createScope(source.env, listTexts(dotEnv)),
  };

  const specs: ServiceSpec[] = [];
  const portOwners = new Map<number | undefined, DeclaredService>();
  for (const key of file.selectKeys(withDependencies ? addDependencies(graph, keys) : keys)) {
    file.noteMistakeAt(['services', key], () => {
      const service = readService(key, services[key], collecting, project);
      checkExclusiveFields(service, portOwners.get(service.spec.port));
      checkReferences(service, registered, dotEnv);
      for (const { field, problem } of listHostWarnings(service, names))
        warnings.add(file.describe(['services', key, ...field], problem));

      specs.push(service.spec);
      if (service.spec.port) portOwners.set(service.spec.port, service);
    });
  }

  for (const warning of warnings) source.warn?.(warning);
  file.throwMistakes();
  return specs;
}

/** Reads only the dependencies of a file's services. Throws a `CommandFailure` for a mistake in them. */
export function readDependencyGraph(path: string): DependencyGraph {
  const file = new ApplicationFile(path);
  const graph = readGraph(file);
  file.throwMistakes();
  return graph;
}

/** Reads only a file's `allowedOrigins`. Throws a `CommandFailure` for a mistake in them. */
export function readFileOrigins(source: ApplicationSource): string[] {
  const file = new ApplicationFile(source.file);
  const scope = createScope(source.env, listTexts(readDotEnv(source)));
  const convert = (item: unknown) =>
    typeof item === 'string' ? expand('allowedOrigins', item, scope).split(',').filter(Boolean) : item;

  let allowedOrigins: unknown[] = [];
  file.noteMistakeAt([], () => {
    allowedOrigins = [file.allowedOrigins ?? []].flat().flatMap(convert);
    checkValues(ORIGIN_FIELDS, { allowedOrigins });
  });
  file.throwMistakes();
  return allowedOrigins as string[];
}

/** Reads only the `configs` beside a file's `services`, if it has that section. Throws a `CommandFailure` for a mistake in it. */
export function readFileConfigs(source: ApplicationSource): string[] | undefined {
  const file = new ApplicationFile(source.file);
  const configs = file.configs === undefined ? undefined : [file.configs ?? []].flat();
  file.noteMistakeAt([], () => checkValues(FOLDER_FIELDS, { configs }));
  file.throwMistakes();
  return configs as string[] | undefined;
}

function readGraph(file: ApplicationFile): DependencyGraph {
  const keys = new Set(Object.keys(file.services));
  const graph = new Map<string, Dependency[]>();
  for (const [key, fields] of Object.entries(file.services)) {
    file.noteMistakeAt(['services', key], () =>
      graph.set(key, readDependencies(Object(fields).depends_on, keys)),
    );
  }

  for (const cycle of listCycles(graph))
    file.noteMistakeAt(['services', cycle[0] as string], () => refuseCycle(cycle));
  return graph;
}

/** No two instances can have the same port or the same id. `rival` is an earlier service with the same port. */
function checkExclusiveFields(service: DeclaredService, rival: DeclaredService | undefined): void {
  const { port, id, replicas } = service.spec;
  if (port && replicas > 1) refusePort(service, 'replicas', 'instances cannot share one port');
  if (id && replicas > 1) refuse('replicas', 'instances cannot share one id');
  if (!rival) return;

  const place = rival.variables.get('PORT')?.place ?? 'its environment';
  const cause = rival.hasPortVariable ? `, from PORT in ${place}` : '';
  refusePort(service, 'port', `${rival.spec.key} has port ${port} too${cause}`);
}

function refusePort({ variables, hasPortVariable }: DeclaredService, field: string, problem: string): never {
  const variable = hasPortVariable && variables.get('PORT');
  if (!variable) refuse(field, problem);

  const remedy = `For a free port, remove that variable, or put PORT: \${PORT} into this service's environment.`;
  refuseVariable('PORT', variable, `${problem}. ${remedy}`);
}

/** A placeholder must name a listed upstream, or one of the `names` of the file's services. */
function checkReferences(
  { spec, variables }: DeclaredService,
  names: ReadonlySet<string>,
  dotEnv: Variables,
): void {
  const unknown = spec.upstreams.find(({ service, isListed }) => !isListed && !names.has(service))?.service;
  if (unknown === undefined) return;

  const problem = `the file has no service ${unknown}: ${suggest(unknown, [...names])} (If it runs elsewhere, list it under upstream.)`;
  const findCause = (among: Variables) => [...among].find(([, { text }]) => text.includes(`{${unknown}.`));

  const own = findCause(variables);
  if (own) refuseVariable(...own, problem);

  const [name, variable] = findCause(dotEnv) ?? [];
  if (variable) refuse('', `${variable.place}: ${name}: ${problem}`);
  refuse('command', problem);
}
