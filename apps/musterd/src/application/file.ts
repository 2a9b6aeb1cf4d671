/** Reads `muster.yaml`. docs/reference/application.md describes the file. */
import { readFileSync } from 'node:fs';
import { orElse } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { checkValues, FieldError, isMap } from '@muster/services';
import type { Dependency, ServiceSpec } from '@muster/supervisor';
import {
  type Document,
  isMap as isMapNode,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  type Scalar,
  visit,
} from 'yaml';
import { ORIGIN_FIELDS } from '../proxy/options.ts';
import { createScope, expand } from '../supervisor/references.ts';
import { FOLDER_FIELDS } from './configs.ts';
import { addDependencies, checkNoCycle, type DependencyGraph, readDependencies } from './dependencies.ts';
import { refuse, suggest } from './mistakes.ts';
import { type DeclaredService, readService, type Source } from './service.ts';
import { listTexts, readDotEnv, refuseVariable, type Variables } from './variables.ts';

/** Returns the services with these keys, or else all. Throws a `Failure` that has a line for each service with a mistake. */
export function readApplication(
  source: Source,
  keys: readonly string[],
  { withDependencies = false } = {},
): ServiceSpec[] {
  const file = new ApplicationFile(source.file);
  const { services } = file;
  const names = Object.entries(services).map(([key, fields]) => String(Object(fields).name ?? key));

  const graph = readGraph(file);

  // Several services may load one env file, whose warnings are told once.
  const warnings = new Set<string>();
  const collecting = { ...source, warn: (text: string) => warnings.add(text) };
  const dotEnv = readDotEnv(collecting);

  const declared: DeclaredService[] = [];
  for (const key of file.selectKeys(withDependencies ? addDependencies(graph, keys) : keys)) {
    file.noteMistakeAt(['services', key], () => {
      const service = readService(key, services[key], collecting, graph, dotEnv);
      checkExclusiveFields(service, declared);
      checkReferences(service, names, dotEnv);
      declared.push(service);
    });
  }

  for (const warning of warnings) source.warn?.(warning);
  file.throwMistakes();
  return declared.map(({ spec }) => spec);
}

/** Reads only the dependencies of a file's services. Throws a `Failure` for a mistake in them. */
export function readDependencyGraph(path: string): DependencyGraph {
  const file = new ApplicationFile(path);
  const graph = readGraph(file);
  file.throwMistakes();
  return graph;
}

/** Reads only a file's `allowedOrigins`. Throws a `Failure` for a mistake in them. */
export function readFileOrigins(source: Source): string[] {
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

/** Reads only the `configs` beside a file's `services`, if it has that section. Throws a `Failure` for a mistake in it. */
export function readFileConfigs(source: Source): string[] | undefined {
  const file = new ApplicationFile(source.file);
  const configs = file.configs === undefined ? undefined : [file.configs ?? []].flat();
  file.noteMistakeAt([], () => checkValues(FOLDER_FIELDS, { configs }));
  file.throwMistakes();
  return configs as string[] | undefined;
}

function readGraph(file: ApplicationFile): DependencyGraph {
  const keys = Object.keys(file.services);
  const graph = new Map<string, Dependency[]>();
  for (const [key, fields] of Object.entries(file.services)) {
    file.noteMistakeAt(['services', key], () => {
      graph.set(key, readDependencies(Object(fields).depends_on, keys));
      checkNoCycle(graph, key);
    });
  }
  return graph;
}

/** The parsed file, and the mistakes that have been found in it. */
class ApplicationFile {
  /** The fields of each service, as they are written. */
  readonly services: Readonly<Record<string, unknown>>;
  /** The sections of these names, as they are written. */
  readonly allowedOrigins: unknown;
  readonly configs: unknown;
  readonly #path: string;
  readonly #lines = new LineCounter();
  readonly #document: Document;
  readonly #mistakes: string[] = [];

  /** Throws a `Failure` if the file is missing, or is no YAML. */
  constructor(path: string) {
    this.#path = path;
    this.#document = this.#parse();

    const { services, allowedOrigins, configs, ...others } = this.#readSections();
    this.allowedOrigins = allowedOrigins;
    this.configs = configs;
    this.services = isMap(services) ? services : {};
    for (const word of Object.keys(others).filter((word) => !word.startsWith('x-')))
      this.#note(
        [word],
        `there is no such section: ${suggest(word, ['services', 'allowedOrigins', 'configs'])}`,
      );
    if (Object.keys(this.services).length === 0)
      this.#note(['services'], 'expected a name and a command for each service');
  }

  /** Returns the `wanted` keys in the order of the file, or else all keys. An unknown key is a mistake. */
  selectKeys(wanted: readonly string[]): string[] {
    const all = Object.keys(this.services);
    if (wanted.length === 0 || all.length === 0) return all;

    for (const key of wanted.filter((key) => !all.includes(key)))
      this.#mistakes.push(`${this.#path} has no service ${key}: ${suggest(key, all)}`);
    return all.filter((key) => wanted.includes(key));
  }

  /** Calls `read`, and notes a `FieldError` that it throws as a mistake in a field under `path`. */
  noteMistakeAt(path: readonly string[], read: () => void): void {
    try {
      read();
    } catch (error) {
      if (!(error instanceof FieldError)) throw error;
      const { field, message } = error;
      this.#note([...path, ...field.split('.').filter(Boolean)], message.slice(`${field}: `.length));
    }
  }

  throwMistakes(): void {
    if (this.#mistakes.length > 0) throw new Failure(this.#mistakes.join('\n'), 2);
  }

  #parse(): Document {
    const text = orElse(() => readFileSync(this.#path, 'utf8'), undefined);
    if (text === undefined)
      throw new Failure(`cannot read ${this.#path}: \`musterd help up\` shows such a file`, 2);

    // The failsafe schema leaves each scalar a text, so that the version 1.10 does not become 1.1.
    const document = parseDocument(text, {
      schema: 'failsafe',
      merge: true,
      lineCounter: this.#lines,
      prettyErrors: false,
    });
    const [error] = document.errors;
    if (error) throw new Failure(`${this.#formatPlace(error.pos[0])}: ${error.message}`, 2);

    restoreNulls(document);
    return document;
  }

  #readSections(): Record<string, unknown> {
    try {
      return Object(this.#document.toJS());
    } catch (cause) {
      throw new Failure(`${this.#path}: ${(cause as Error).message}`, 2);
    }
  }

  #note(path: readonly string[], text: string): void {
    this.#mistakes.push(`${this.#formatPlace(this.#findOffset(path))}: ${path.join('.')}: ${text}`);
  }

  /** Returns the offset of the last key or item on a path that the document has. */
  #findOffset(path: readonly string[]): number {
    let node: unknown = this.#document.contents;
    let offset = 0;
    for (const key of path) {
      if (isSeq(node) && node.has(Number(key))) {
        node = node.items[Number(key)];
        offset = (node as Node).range?.[0] ?? offset;
        continue;
      }

      const pair = isMapNode(node) ? node.items.find((item) => String(item.key) === key) : undefined;
      if (!pair) break;
      node = pair.value;
      offset = (pair.key as Scalar).range?.[0] ?? offset;
    }
    return offset;
  }

  #formatPlace(offset: number): string {
    return `${this.#path}:${this.#lines.linePos(offset).line}`;
  }
}

/** The failsafe schema makes an empty text of `NAME:`, which in `environment` means something else than `NAME: ""`. */
function restoreNulls(document: Document): void {
  visit(document, {
    Pair(_, { value }) {
      const isPlain = isScalar(value) && value.type === 'PLAIN';
      if (isPlain && /^(|~|null|Null|NULL)$/.test(String(value.value))) value.value = null;
    },
  });
}

/** No two instances can have the same port or the same id. */
function checkExclusiveFields(service: DeclaredService, earlier: readonly DeclaredService[]): void {
  const { port, id, replicas } = service.spec;
  if (port && replicas > 1) refusePort(service, 'replicas', 'instances cannot share one port');
  if (id && replicas > 1) refuse('replicas', 'instances cannot share one id');

  const rival = port && earlier.find((other) => other.spec.port === port);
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
  names: readonly string[],
  dotEnv: Variables,
): void {
  const unknown = spec.upstreams.find(
    ({ service, isListed }) => !isListed && !names.includes(service),
  )?.service;
  if (unknown === undefined) return;

  const problem = `the file has no service ${unknown}: ${suggest(unknown, names)} (If it runs elsewhere, list it under upstream.)`;
  const findCause = (among: Variables) => [...among].find(([, { text }]) => text.includes(`{${unknown}.`));

  const own = findCause(variables);
  if (own) refuseVariable(...own, problem);

  const [name, variable] = findCause(dotEnv) ?? [];
  if (variable) refuse('', `${variable.place}: ${name}: ${problem}`);
  refuse('command', problem);
}
