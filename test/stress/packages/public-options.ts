/** Finds the options and methods of a library as an editor does: by asking TypeScript's checker about its declaration files. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { ROOT } from '../../../apps/dev/src/repository.ts';
import type TS from '../../../openapi/node_modules/typescript/lib/typescript.js';

// TypeScript 7 has no stable API. The generator of OpenAPI's types brings version 6, which has one.
const ts: typeof TS = createRequire(join(ROOT, 'openapi/'))('typescript');

/** A property of one of the library's types. */
export type Member = {
  /** A shortest way from an export to the property, such as `connect().kv.put(options).ttl`. */
  readonly path: string;
  /** An option is a property that the user passes in, however deeply it is nested. A method is one that the user calls. */
  readonly kind: 'option' | 'method' | 'result';
  /** The text that an editor shows, with its tags. */
  readonly hover: string;
  readonly isOptional: boolean;
  readonly isAny: boolean;
  /** Whether the type admits every number. */
  readonly isNumber: boolean;
  /** Whether the type admits text such as `15s`. */
  readonly isDuration: boolean;
};

/** A type that is yet to be looked at. `isInput` says that its values go from the user to the library. */
type Step = { readonly type: TS.Type; readonly path: string; readonly isInput: boolean };

/** A `client` that the user passes in was made by the library, so its properties are no options. */
const PASSED_CLIENT = /(\(client\)|\.client)$/;

/** Lists every property that the exports of `entries` reach and that a file below `directory` declares. */
export function listMembers(directory: string, entries: readonly string[]): Member[] {
  const program = ts.createProgram(entries, { module: ts.ModuleKind.NodeNext, strict: true, types: [] });
  const checker = program.getTypeChecker();
  const isOwn = (symbol: TS.Symbol) =>
    symbol.declarations?.some((node) => node.getSourceFile().fileName.startsWith(directory));

  const steps = entries.flatMap((entry) => listExports(program, entry));
  const inputs = new Set<TS.Type | TS.Node | undefined>();
  const outputs = new Set<TS.Type | TS.Node | undefined>();
  const members: Member[] = [];

  // Iterating over an array also visits what is added meanwhile.
  for (const step of steps) {
    const seen = step.isInput ? inputs : outputs;
    if (seen.has(step.type) || PASSED_CLIENT.test(step.path)) continue;
    seen.add(step.type);

    steps.push(...listParts(checker, step.type).map((type) => ({ ...step, type })));
    steps.push(...listSignatureSteps(checker, step));
    if (step.type.isUnionOrIntersection()) continue;

    for (const property of step.type.getProperties().filter(isOwn)) {
      const type = checker.getNonNullableType(checker.getTypeOfSymbol(property));
      const next = { ...step, type, path: `${step.path}.${property.name}` };
      steps.push(next);

      // Nobody can pass a property of the type `never`.
      const declaration = property.declarations?.[0];
      if (seen.has(declaration) || type.flags & ts.TypeFlags.Never) continue;
      seen.add(declaration);
      members.push(describeMember(checker, property, next));
    }
  }
  return members;
}

function listExports(program: TS.Program, entry: string): Step[] {
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(entry) as TS.SourceFile) as TS.Symbol;
  return checker
    .getExportsOfModule(module)
    .map((symbol) => ({ type: checker.getTypeOfSymbol(symbol), path: symbol.name, isInput: false }));
}

/** Returns the members of a union, the elements of an array or a record, the value of a promise, and the like. */
function listParts(checker: TS.TypeChecker, type: TS.Type): readonly TS.Type[] {
  if (type.isUnionOrIntersection()) return type.types;

  const isGeneric =
    type.flags & ts.TypeFlags.Object && (type as TS.ObjectType).objectFlags & ts.ObjectFlags.Reference;
  const typeArguments = isGeneric ? checker.getTypeArguments(type as TS.TypeReference) : [];
  return [...typeArguments, type.getStringIndexType(), type.getConstraint()].filter(
    (part) => part !== undefined,
  );
}

/** The arguments of a function travel against the function itself, and its result travels with it. */
function listSignatureSteps(checker: TS.TypeChecker, { type, path, isInput }: Step): Step[] {
  return type.getCallSignatures().flatMap((signature) => [
    ...signature.parameters.map((parameter) => ({
      type: checker.getTypeOfSymbol(parameter),
      path: `${path}(${parameter.name})`,
      isInput: !isInput,
    })),
    { type: signature.getReturnType(), path: `${path}()`, isInput },
  ]);
}

function describeMember(checker: TS.TypeChecker, property: TS.Symbol, { type, path, isInput }: Step): Member {
  const comment = ts.displayPartsToString(property.getDocumentationComment(checker));
  const tags = property
    .getJsDocTags(checker)
    .map(({ name, text }) => `@${name} ${ts.displayPartsToString(text)}`);
  const alternatives = type.isUnion() ? type.types : [type];
  const outputKind = type.getCallSignatures().length > 0 ? 'method' : 'result';
  return {
    path,
    kind: isInput ? 'option' : outputKind,
    hover: [comment, ...tags].join(' ').replace(/\s+/g, ' ').trim(),
    isOptional: Boolean(property.flags & ts.SymbolFlags.Optional),
    isAny: Boolean(type.flags & ts.TypeFlags.Any),
    isNumber: alternatives.some(({ flags }) => flags & ts.TypeFlags.Number),
    isDuration: alternatives.some((part) => (part as TS.TemplateLiteralType).texts?.at(-1) === 'ms'),
  };
}
