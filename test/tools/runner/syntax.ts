/** The few questions about a module's syntax tree that `stress-cases.ts` asks. */
import { parseAst } from 'rolldown/parseAst';

/** A node of ESTree. */
export type Node = { readonly type: string; readonly [field: string]: unknown };
type Import = { readonly from: string; readonly imported: string | undefined; readonly local: string };

const CASES = ['test', 'it', 'stressTest'];
const NAMED_CALLS = [...CASES, 'describe', 'suite'];
/** Stands for a part of a test's name that is computed. */
export const COMPUTED = '\0';

export const parse = (source: string) => parseAst(source, { lang: 'ts' }) as unknown as Node;

const isNode = (value: unknown): value is Node => typeof (value as Node | null)?.type === 'string';

export const listChildren = (node: Node): Node[] => Object.values(node).flat().filter(isNode);

/** Lists the node and all below it, but does not enter those for which `isLeftOut` holds. */
function descend(node: Node, isLeftOut = (_: Node) => false): Node[] {
  return isLeftOut(node) ? [] : [node, ...listChildren(node).flatMap((child) => descend(child, isLeftOut))];
}

/** Whether the node declares a test. */
export const isCase = (node: Node): boolean =>
  node.type === 'CallExpression' && CASES.includes((node.callee as Node).name as string);

export const hasCases = (node: Node): boolean => isCase(node) || listChildren(node).some(hasCases);

/** Lists the tests in the order of the source. */
export const listCases = (node: Node): Node[] =>
  isCase(node) ? [node] : listChildren(node).flatMap(listCases);

/** Whether a statement starts something that the tests beside it share: it is a `before` hook, or it awaits. */
export function isSharedSetUp(statement: Node): boolean {
  const isFunction = ({ type }: Node) => type.includes('Function');
  return descend(statement, isFunction).some(
    ({ type, callee }) => type === 'AwaitExpression' || (callee as Node | undefined)?.name === 'before',
  );
}

/** Lists all identifiers, also the names of properties. */
export const listIdentifiers = (node: Node, isLeftOut?: (node: Node) => boolean): string[] =>
  descend(node, isLeftOut).flatMap(({ type, name }) => (type === 'Identifier' ? (name as string) : []));

/** Returns `undefined` if the node is no declaration. */
export function listDeclared(node: Node): string[] | undefined {
  if (node.type === 'ExportNamedDeclaration' && node.declaration)
    return listDeclared(node.declaration as Node);
  if (!node.type.endsWith('Declaration') || node.type.startsWith('Export')) return undefined;
  const declarators = (node.declarations ?? [node]) as Node[];
  return declarators.flatMap(({ id }) => (isNode(id) ? listIdentifiers(id) : []));
}

/** `imported` is `undefined` for a default or a namespace. */
export function listImports(program: Node): Import[] {
  return listChildren(program)
    .filter(({ type }) => type === 'ImportDeclaration')
    .flatMap(({ source, specifiers }) =>
      (specifiers as Node[]).map(({ imported, local }) => ({
        from: (source as Node).value as string,
        imported: (imported as Node | undefined)?.name as string | undefined,
        local: (local as Node).name as string,
      })),
    );
}

/** Lists the calls that name a test, a subtest or a suite. */
export function listNamedCalls(program: Node): Node[] {
  return descend(program).filter(({ type, callee }) => {
    return (
      type === 'CallExpression' && listIdentifiers(callee as Node).some((name) => NAMED_CALLS.includes(name))
    );
  });
}

/** Returns the name that a call gives to its test or suite. */
export function readTestName(call: Node): string {
  const [name] = call.arguments as (Node | undefined)[];
  if (typeof name?.value === 'string') return name.value;
  if (name?.type !== 'TemplateLiteral') return COMPUTED;
  return (name.quasis as { value: { cooked: string } }[]).map(({ value }) => value.cooked).join(COMPUTED);
}
