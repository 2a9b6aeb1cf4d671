/** Reads `muster.yaml`. docs/reference/application.md describes the file. */
import { readFileSync } from 'node:fs';
import { orElse } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { FieldError, isMap } from '@muster/contract';
import type { Dependency, ServiceSpec } from '@muster/supervisor';
import { type Document, isMap as isMapNode, LineCounter, parseDocument, type Scalar } from 'yaml';
import { addDependencies, checkNoCycle, type DependencyGraph, readDependencies } from './dependencies.ts';
import { refuse, suggest } from './mistakes.ts';
import { readService, type Source } from './service.ts';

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

  const specs: ServiceSpec[] = [];
  for (const key of file.selectKeys(withDependencies ? addDependencies(graph, keys) : keys)) {
    file.noteMistakeOf(key, () => {
      const spec = readService(key, services[key], source, graph);
      checkExclusiveFields(spec, specs);
      checkReferences(spec, names);
      specs.push(spec);
    });
  }

  file.throwMistakes();
  return specs;
}

function readGraph(file: ApplicationFile): DependencyGraph {
  const keys = Object.keys(file.services);
  const graph = new Map<string, Dependency[]>();
  for (const [key, fields] of Object.entries(file.services)) {
    file.noteMistakeOf(key, () => {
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
  readonly #path: string;
  readonly #lines = new LineCounter();
  readonly #document: Document;
  readonly #mistakes: string[] = [];

  /** Throws a `Failure` if the file is missing, or is no YAML. */
  constructor(path: string) {
    this.#path = path;
    this.#document = this.#parse();

    const { services, ...others } = this.#readSections();
    this.services = isMap(services) ? services : {};
    for (const word of Object.keys(others).filter((word) => !word.startsWith('x-')))
      this.#note([word], `there is no such section: ${suggest(word, ['services'])}`);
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

  /** Calls `read`, and notes a `FieldError` that it throws as a mistake in the service `key`. */
  noteMistakeOf(key: string, read: () => void): void {
    try {
      read();
    } catch (error) {
      if (!(error instanceof FieldError)) throw error;
      const { field, message } = error;
      this.#note(['services', key, ...field.split('.').filter(Boolean)], message.slice(`${field}: `.length));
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

  /** Returns the offset of the last key on a path that the document has. */
  #findOffset(path: readonly string[]): number {
    let node: unknown = this.#document.contents;
    let offset = 0;
    for (const key of path) {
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

/** No two instances can have the same port or the same id. */
function checkExclusiveFields({ port, id, replicas }: ServiceSpec, earlier: readonly ServiceSpec[]): void {
  if ((port || id) && replicas > 1) refuse('replicas', `instances cannot share one ${port ? 'port' : 'id'}`);

  const rival = port && earlier.find((other) => other.port === port);
  if (rival) refuse('port', `${rival.key} has port ${port} too`);
}

/** A placeholder must name a listed upstream, or one of the `names` of the file's services. */
function checkReferences({ upstreams, environment }: ServiceSpec, names: readonly string[]): void {
  const unknown = upstreams.find(({ service, isListed }) => !isListed && !names.includes(service))?.service;
  if (unknown === undefined) return;

  const variable = Object.keys(environment).find((name) => environment[name]?.includes(`{${unknown}.`));
  const problem = `the file has no service ${unknown}: ${suggest(unknown, names)} (If it runs elsewhere, list it under upstream.)`;
  refuse(variable ? `environment.${variable}` : 'command', problem);
}
