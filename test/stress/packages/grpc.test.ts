/** The resolver for grpc-js as others get it: packed, installed by npm outside of the repository, and used there. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { checkPackage } from '../../../apps/dev/src/release/pack.ts';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { assertPrints, examplesOf } from '../../support/examples.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { projectWith } from '../../support/npm.ts';
import { packed } from '../../support/packed.ts';
import { sampleCases } from '../../support/stress.ts';

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const [EXAMPLE = ''] = examplesOf(readFileSync(join(ROOT, 'packages/grpc-resolver/README.md'), 'utf8'));
/** The ends of the range that the package asks for. */
const VERSIONS = ['1.14', '1.14.0'] as const;

describe('the resolver for grpc-js as a package', () => {
  let tarball: string;
  let cluster: MusterCluster;

  before(async () => {
    tarball = await packed(NAMES.grpc);
    cluster = await startMuster(1);
  });
  after(() => cluster?.close());

  test('is well-formed for those who check packages', () => checkPackage(tarball));

  for (const version of sampleCases(VERSIONS)) {
    test(`runs the example of its README with grpc-js ${version}, which passes the compiler`, async () => {
      const grpc = `@grpc/grpc-js@${version}`;
      const project = await projectWith(
        tarball,
        await packed(NAMES.sdk),
        grpc,
        '@types/node@26',
        'typescript@5',
      );
      const program = join(project, 'example.ts');
      writeFileSync(program, EXAMPLE);
      const flags =
        '--strict --target es2022 --module nodenext --lib es2022 --types node --skipDefaultLibCheck';
      const compiler = join(project, 'node_modules/typescript/bin/tsc');
      await run(process.execPath, [compiler, ...flags.split(' '), program]).catch((error) =>
        assert.fail(error.stdout),
      );
      // Nothing listens at this proxy, so the call succeeds only if it goes straight to the instance.
      const grpc_proxy = 'http://127.0.0.1:1';
      const env = { ...process.env, MUSTER_ENDPOINTS: cluster.endpoints.join(), grpc_proxy };
      const { stdout } = await run(process.execPath, [join(project, 'example.js')], { env, timeout: 30_000 });
      assertPrints(EXAMPLE, stdout);
    });
  }
});
