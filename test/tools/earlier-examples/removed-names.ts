/** Compares two releases' records of their public surface, to find examples that use what has gone. */
import { parse } from 'yaml';

/** A command, a flag, a field or another thing that an example can use. */
export type Name = {
  /** Where its record declares it, if the words alone are ambiguous. */
  readonly place?: string;
  /** What an example needs to use it, such as `musterd ctl config apply --prune`. */
  readonly words: string;
};
type ReadFile = (path: string) => string;

const splitWords = (text: string): string[] => text.match(/[\w-]+/g) ?? [];

/** A line has a command, and perhaps a flag with its short form and its variable. */
function listCommands(text: string): Name[] {
  return text.split('\n').flatMap((line) => {
    const command = /^musterd( [a-z][\w-]*)*/.exec(line)?.[0] ?? '';
    const flags = /^ --\S+( -\w)?/.exec(line.slice(command.length))?.[0].trim().split(' ') ?? [];
    const variable = / (?:ETCD|MUSTER)_\w+$/.exec(line) ?? [];
    return [command, ...flags.map((flag) => `${command} ${flag}`), ...variable].map((words) => ({ words }));
  });
}

/** Lists the paths, parameters, fields and values that a schema or an OpenAPI document declares, each with its place. */
function listDeclared(node: unknown, place = ''): Name[] {
  if (typeof node !== 'object' || node === null) return [];

  const {
    properties = {},
    paths = {},
    enum: values = [],
    in: location,
    name,
  } = node as Record<string, never>;
  const parameter = location === undefined ? [] : [name];
  const routes = Object.keys(paths).map((path) => path.replaceAll(/\{\w+\}/g, ''));
  const own = [...Object.keys(properties), ...routes, ...[values].flat(), ...parameter];
  // The position in a list is no part of a place.
  const below = Object.entries(node).flatMap(([key, child]) =>
    listDeclared(child, Array.isArray(node) ? place : `${place}/${key}`),
  );
  return [...own.map((word) => ({ place, words: String(word) })), ...below];
}

const listSchema = (text: string): Name[] => listDeclared(parse(text));
/** Lists the SDK's declarations and their members. An example reaches a constant's member by both names, and a type's by one. */
function listDeclarations(text: string): Name[] {
  return text.split('\n\n').flatMap((declaration) => {
    const [, kind, name = ''] = /^(\w+) (\w+)/.exec(declaration) ?? [];
    const members = declaration.matchAll(/^ +(?:readonly )?(\w+)\??[:(<]/gm);
    const owner = kind === 'const' ? `${name} ` : '';
    return [{ words: name }, ...members.map(([, member]) => ({ words: `${owner}${member}` }))];
  });
}

const RECORDS: Readonly<Record<string, (text: string) => Name[]>> = {
  'test/smoke/surface/musterd.txt': listCommands,
  'test/smoke/surface/musterd-ctl.txt': listCommands,
  'test/smoke/surface/musterd-server.txt': listCommands,
  'test/smoke/surface/musterd-gateway.txt': listCommands,
  'test/smoke/surface/sdk.txt': listDeclarations,
  'openapi/gateway.v1.yaml': listSchema,
  'openapi/ws-frames.v1.schema.json': listSchema,
  'apps/musterd/src/gen/muster.schema.json': listSchema,
  'apps/musterd/deploy/chart/values.schema.json': listSchema,
};

export function listRemovedNames(readEarlier: ReadFile, readPresent: ReadFile): Name[] {
  return Object.entries(RECORDS).flatMap(([path, listNames]) => {
    const present = new Set(listNames(readPresent(path)).map((name) => JSON.stringify(name)));
    return listNames(readEarlier(path)).filter((name) => !present.has(JSON.stringify(name)));
  });
}

/** An example that has all words of a name may mean something else, but one that lacks a word does not use it. */
export function mayUse(code: string, { words }: Name): boolean {
  const uncommented = code.replaceAll(/(?<=^|\s)(#|\/\/) .*/g, '');
  return new Set(splitWords(words)).isSubsetOf(new Set(splitWords(uncommented)));
}
