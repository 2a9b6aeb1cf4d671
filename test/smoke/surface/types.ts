/** Prints the public types of a library, whichever files declare them. */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import type { Published } from '../../../apps/dev/src/release/published.ts';
import { ROOT, read } from '../../../apps/dev/src/repository.ts';
import type TS from '../../../openapi/node_modules/typescript/lib/typescript.js';
import { temporaryDirectory } from '../../support/at-exit.ts';

// TypeScript 7 has no stable API. The generator of OpenAPI's types brings version 6, which has one.
const ts: typeof TS = createRequire(join(ROOT, 'openapi/'))('typescript');

/** Maps the names of a library's entry points to their source files. */
function findEntries({ entries, exports, from }: Published): [name: string, path: string][] {
  return Object.entries(entries)
    .filter(([name]) => JSON.stringify(exports).includes(`"./dist/${name}.js"`))
    .map(([name, file]) => [name, join(ROOT, from, file)]);
}

/** Maps the workspace's modules to their files. The compiler emits nothing for what it finds through `node_modules`. */
function mapWorkspace(): Record<string, string[]> {
  const modules = globSync('packages/*/package.json', { cwd: ROOT }).flatMap((manifest) => {
    const { name, exports = {} } = JSON.parse(read(manifest));
    return Object.entries<string | { default: string }>(exports).map(([subpath, target]) => [
      join(name, subpath),
      [join(ROOT, dirname(manifest), typeof target === 'string' ? target : target.default)],
    ]);
  });
  return Object.fromEntries(modules);
}

/** Returns a program in which each source file has the text of its declaration file, so inferred types are spelt out. */
function compileDeclarations(files: readonly string[]): TS.Program {
  const outDir = temporaryDirectory('declarations');
  const config = join(outDir, 'tsconfig.json');
  const compilerOptions = {
    ...{ noEmit: false, declaration: true, emitDeclarationOnly: true, noCheck: true },
    ...{ incremental: false, tsBuildInfoFile: null, rootDir: ROOT, outDir },
    paths: mapWorkspace(),
    typeRoots: [join(ROOT, 'node_modules/@types')],
  };
  const base = join(ROOT, 'tsconfig.json');
  writeFileSync(config, JSON.stringify({ extends: base, compilerOptions, files, include: [] }));
  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
  execFileSync(process.execPath, [compiler, '-p', config], { stdio: 'inherit', timeout: 50_000 });
  const options = { module: ts.ModuleKind.NodeNext, noLib: true, types: [] };
  const host = ts.createCompilerHost(options);
  host.getSourceFile = (path, language) => {
    const emitted = join(outDir, relative(ROOT, path).replace(/\.ts$/, '.d.ts'));
    // The types of other packages are left unresolved, and so appear only by name.
    if (!existsSync(emitted)) return undefined;
    return ts.createSourceFile(path, readFileSync(emitted, 'utf8'), language, true);
  };
  return ts.createProgram(files, options, host);
}

/** Lists the exports of each entry point, and then every declaration that they reach, by name and without comments. */
export function formatTypes(library: Published): string {
  const entries = findEntries(library);
  const program = compileDeclarations(entries.map(([, path]) => path));
  const checker = program.getTypeChecker();
  const resolve = (symbol: TS.Symbol) =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const reached = new Set<TS.Symbol>();
  const sections = entries.map(([name, path]) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(path) as TS.SourceFile) as TS.Symbol;
    const lines = checker.getExportsOfModule(module).map((exported) => {
      const symbol = resolve(exported);
      if (!symbol.declarations) throw new Error(`found no declaration of ${exported.name} in ${path}`);
      reached.add(symbol);
      const isValue = symbol.flags & ts.SymbolFlags.Value && !exported.declarations?.some(isTypeOnly);
      const original = symbol.name === exported.name ? '' : `, declared as ${symbol.name}`;
      return `${name} exports ${isValue ? '' : 'type '}${exported.name}${original}`;
    });
    return lines.sort().join('\n');
  });
  const visit = (node: TS.Node): void => {
    const symbol = ts.isIdentifier(node) && checker.getSymbolAtLocation(node);
    if (symbol) reached.add(resolve(symbol));
    ts.forEachChild(node, visit);
  };
  const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed });
  const declarations: string[] = [];
  // Iterating over a set also visits what is added meanwhile.
  for (const symbol of reached) {
    const statements = (symbol.declarations ?? []).flatMap(findStatement);
    statements.forEach(visit);
    const texts = statements.map((node) =>
      printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile()),
    );
    if (texts.length > 0) declarations.push(`${symbol.name}\0${texts.join('\n')}`);
  }
  const texts = declarations.sort().map((text) => text.replace(/^.*\0/, '').replace(NOISE, ''));
  return `${[...sections, ...texts].join('\n\n')}\n`;
}

/** These change when a declaration moves to another file, which users do not notice. */
const NOISE = /^(export |declare )+|import\(["'](\.|@muster\/)[^"']*["']\)\./gm;

const isTypeOnly = (node: TS.Node) => ts.isTypeOnlyImportOrExportDeclaration(node);

/** Returns the statement of a top-level declaration. The types that are generated from OpenAPI would only repeat it. */
function findStatement(declaration: TS.Declaration): TS.Node[] {
  const statement = ts.isVariableDeclaration(declaration) ? declaration.parent.parent : declaration;
  const file = declaration.getSourceFile();
  return statement.parent === file && !file.fileName.endsWith('/gen/openapi.ts') ? [statement] : [];
}
