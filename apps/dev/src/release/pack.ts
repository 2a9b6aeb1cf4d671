/** Packs and checks the tarballs that npm would upload. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { buildPackage, VERSION } from './build.ts';
import type { Published } from './published.ts';
import { writeTarball } from './tarball.ts';

const run = promisify(execFile);
const INSTALLED = fileURLToPath(new URL('../../node_modules', import.meta.url));

/** Builds and packs it below `into`; resolves with the tarball. */
export async function packPackage(what: Published, into: string): Promise<string> {
  const directory = await buildPackage(what, into);
  const tarball = `${directory}-${VERSION}.tgz`;
  writeTarball(tarball, directory, 'package');
  return tarball;
}

/** Rejects if `publint` or `attw` finds a problem with the package's exports or types. */
export async function checkPackage(tarball: string): Promise<void> {
  await tool('publint', 'src/cli.js', ['--strict', tarball]);
  await tool('@arethetypeswrong/cli', 'dist/index.js', [tarball, '--no-emoji']);
}

async function tool(name: string, program: string, args: readonly string[]): Promise<void> {
  await run(process.execPath, [join(INSTALLED, name, program), ...args]).catch((error) => {
    throw new Error(`${name} reports problems in ${args[0]}:\n${error.stdout}${error.stderr}`);
  });
}
