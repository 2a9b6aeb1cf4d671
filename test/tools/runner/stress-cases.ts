/**
 * Finds out from the source which tests of other tiers differ in the stress tier. A name *differs* if its declaration mentions the
 * seed, the tier, or another name that differs. A test differs if it mentions such a name, or if a loop, a condition, a hook or
 * any other statement around it does. Scopes are ignored, so in doubt a test differs and runs again. So do the tests
 * that share a set-up with it and come before it, because it may build on what they have done.
 */
import { dirname, join } from 'node:path';
import {
  COMPUTED,
  hasCases,
  isCase,
  isSharedSetUp,
  listCases,
  listChildren,
  listDeclared,
  listIdentifiers,
  listImports,
  listNamedCalls,
  type Node,
  parse,
  readTestName,
} from './syntax.ts';

/** The runner sets these variables for the stress tier. */
const VARIABLES = ['SEED', 'TEST_TIER'];
/** With less fixed text, the pattern of a computed name might match a test that differs. */
const FIXED_CHARS_MIN = 20;

/** Returns the source of a module, or `undefined` if nothing in that module can differ. */
type ReadSource = (path: string) => string | undefined;

class Module {
  readonly #program: Node;
  /** Each imported name, with the module that it comes from. */
  readonly #imports: { readonly local: string; readonly module: Module }[] = [];
  readonly #differingNames = new Set(VARIABLES);
  /** The names that differing code outside of tests mentions. If one is a function that declares tests, those tests differ. */
  readonly #usedDifferently = new Set<string>();
  /** Whether each test that this module declares differs. */
  readonly #cases = new Map<Node, boolean>();
  /** A statement at the top level differs, such as one that sets a library's seed. */
  readonly #differsWhole: boolean;

  constructor(source: string, load: (specifier: string) => Module | undefined) {
    this.#program = parse(source);
    for (const { from, imported, local } of listImports(this.#program)) {
      const module = load(from);
      if (!module) continue;
      this.#imports.push({ local, module });
      if (!imported || module.#differsWhole || module.#differingNames.has(imported))
        this.#differingNames.add(local);
    }

    // A name may be used above its declaration.
    const countNames = () => this.#differingNames.size + this.#usedDifferently.size;
    for (let before = 0; before < countNames();) {
      before = countNames();
      this.#visit(this.#program, false);
    }
    this.#differsWhole = this.#hasDifferingStatement(this.#program);
  }

  /** Whether running the module as a test file does anything that the other tiers have not done. */
  differs(): boolean {
    return this.#usedDifferently.size > 0 || [...this.judgeCases().values()].includes(true);
  }

  /** Tells whether each test differs, also those of the suites that the module imports. */
  judgeCases(): Map<Node, boolean> {
    const cases = new Map(this.#cases);
    for (const { local, module } of this.#imports)
      for (const [node, differs] of module.judgeCases())
        cases.set(node, differs || this.#usedDifferently.has(local) || cases.get(node) === true);
    return cases;
  }

  listNamedCalls(): Node[] {
    const imported = new Set(this.#imports.map(({ module }) => module));
    return [...listNamedCalls(this.#program), ...[...imported].flatMap((module) => module.listNamedCalls())];
  }

  #mentionsDifference(node: Node, isLeftOut?: (node: Node) => boolean): boolean {
    return listIdentifiers(node, isLeftOut).some((name) => this.#differingNames.has(name));
  }

  /** A part that is neither a test nor a declaration may affect all tests beside it. */
  #hasDifferingStatement(node: Node): boolean {
    return listChildren(node).some(
      (child) => !hasCases(child) && !listDeclared(child) && this.#mentionsDifference(child),
    );
  }

  #visit(node: Node, isAroundDiffering: boolean): void {
    if (isCase(node)) {
      this.#cases.set(node, isAroundDiffering || this.#mentionsDifference(node));
      return;
    }

    const isCalledDifferently = listDeclared(node)?.some((name) => this.#usedDifferently.has(name));
    const differs = isAroundDiffering || isCalledDifferently || this.#hasDifferingStatement(node);
    for (const child of listChildren(node)) {
      if (child.type === 'ImportDeclaration') continue;
      const isChildDiffering = this.#mentionsDifference(child, isCase);
      if (isChildDiffering) for (const name of listDeclared(child) ?? []) this.#differingNames.add(name);

      if (hasCases(child)) this.#visit(child, differs);
      else if (differs || isChildDiffering)
        for (const name of listIdentifiers(child)) this.#usedDifferently.add(name);
    }
    if (listChildren(node).some(isSharedSetUp)) this.#keepPredecessors(listCases(node));
  }

  #keepPredecessors(cases: readonly Node[]): void {
    const last = cases.findLastIndex((node) => this.#cases.get(node));
    for (const node of cases.slice(0, last + 1)) this.#cases.set(node, true);
  }
}

/** Returns the names of the tests that are the same in every tier, as patterns that match no other test or suite. */
function listSameTests(module: Module): RegExp[] {
  const cases = module.judgeCases();
  const isSame = (call: Node) => cases.get(call) === false;
  const calls = module.listNamedCalls();
  const otherNames = calls.filter((call) => !isSame(call)).map(readTestName);
  const quote = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return calls
    .filter(isSame)
    .map((call) => readTestName(call).split(COMPUTED))
    .filter((parts) => parts.length === 1 || parts.join('').length >= FIXED_CHARS_MIN)
    .map((parts) => new RegExp(`^${parts.map(quote).join('.*')}$`))
    .filter((pattern) => !otherNames.some((name) => pattern.test(name)));
}

/** Returns those test files in which something differs, each with the tests that need not run again. */
export function findRepeatedCases(paths: readonly string[], readSource: ReadSource): Map<string, RegExp[]> {
  const modules = new Map<string, Module | undefined>();
  function load(path: string): Module | undefined {
    if (modules.has(path)) return modules.get(path);
    const source = readSource(path);
    const module =
      source === undefined ? undefined : new Module(source, (to) => load(join(dirname(path), to)));
    modules.set(path, module);
    return module;
  }

  return new Map(
    paths.flatMap((path) => {
      const module = load(path);
      return module?.differs() ? [[path, listSameTests(module)]] : [];
    }),
  );
}
