/** Packages from npm's registry, for tests of what others install. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { temporaryDirectory } from './at-exit.ts';
import { plainEnv } from './packed.ts';

const run = promisify(execFile);
const GRPC_JS_XDS = fileURLToPath(
  new URL('../../node_modules/.cache/muster-test/grpc-js-xds-1.14.1', import.meta.url),
);
const UNREACHABLE = /\b(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ETIMEDOUT|ENETUNREACH|EHOSTUNREACH)\b/;

/** An empty project outside the repository in which `packages` were installed. */
export async function projectWith(...packages: readonly string[]): Promise<string> {
  const directory = temporaryDirectory('project');
  writeFileSync(join(directory, 'package.json'), '{ "private": true, "type": "module" }\n');
  await install(directory, packages);
  return directory;
}

/** Returns a project that has grpc-js with xDS, and installs it if needed. It is too large to be a dependency. */
export async function grpcJsXdsProject(): Promise<string> {
  if (existsSync(GRPC_JS_XDS)) return GRPC_JS_XDS;
  mkdirSync(dirname(GRPC_JS_XDS), { recursive: true });
  const directory = temporaryDirectory('grpc-js-xds', dirname(GRPC_JS_XDS));
  writeFileSync(join(directory, 'package.json'), '{ "private": true, "type": "module" }\n');
  await install(directory, ['@grpc/grpc-js@1.14.7', '@grpc/grpc-js-xds@1.14.1']);
  if (!existsSync(GRPC_JS_XDS)) renameSync(directory, GRPC_JS_XDS);
  return GRPC_JS_XDS;
}

/** Adds packages to a project. */
export async function install(directory: string, packages: readonly string[]): Promise<void> {
  const options = ['--no-audit', '--no-fund', '--prefer-offline', '--fetch-retries=1'];
  // Drop the options that the npm running this test has passed down in the environment.
  const env = Object.fromEntries(Object.entries(plainEnv()).filter(([name]) => !/^npm_/i.test(name)));
  await run('npm', ['install', ...options, ...packages], { cwd: directory, env }).catch((error) => {
    const said = `${error.stdout}${error.stderr}`;
    const why = UNREACHABLE.test(said)
      ? 'npm cannot reach its registry, from which this test installs'
      : 'npm install failed';
    throw new Error(`${why} (${packages.join(', ')}):\n${said}`);
  });
}
