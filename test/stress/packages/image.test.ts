/** The Dockerfile's installation, run as it stands but for its folders: no machine here has to have Docker. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { packed, plainEnv } from '../../support/packed.ts';
import { sampleCases } from '../../support/stress.ts';

const DOCKERFILE = fileURLToPath(new URL('../../../apps/musterd/deploy/Dockerfile', import.meta.url));
const CPUS = { amd64: 'x64', arm64: 'arm64' } as const;

const context = temporaryDirectory('context');

before(async () => {
  const tarball = await packed(NAMES.musterd);
  cpSync(tarball, join(context, basename(tarball)));
});

describe('the image', () => {
  const text = readFileSync(DOCKERFILE, 'utf8');

  for (const [platform, cpu] of sampleCases(Object.entries(CPUS))) {
    it(`has what was compiled for ${platform}, and no other`, () => {
      const folder = temporaryDirectory('image');
      const [, step = ''] = /^RUN --mount=type=bind,target=\/context ((?:.*\\\n)*.*)$/m.exec(text) ?? [];
      const line = step.replaceAll('/context', context).replace(/install -d .* \/data$/, 'true');
      assert.match(line, /npm install/);
      const env: NodeJS.ProcessEnv = { ...plainEnv(), TARGETARCH: platform };
      execFileSync('sh', ['-c', line], { cwd: folder, env, stdio: 'pipe' });
      const modules = join(folder, 'node_modules');
      assert.deepEqual(readdirSync(join(modules, '@lmdb')), [`lmdb-linux-${cpu}`]);
      assert.deepEqual(readdirSync(join(modules, '@node-rs')), ['bcrypt', `bcrypt-linux-${cpu}-gnu`]);
      if (cpu !== process.arch) return;
      // By the image's own path, with the image's own words.
      const [, ...entry] = JSON.parse(/^ENTRYPOINT (.*)$/m.exec(text)?.[1] ?? '[]') as string[];
      const args = entry.map((one) => one.replace('/opt/muster', folder));
      const { stdout } = spawnSync(process.execPath, [...args, '--version'], { encoding: 'utf8' });
      assert.match(stdout, /^Muster Version: /m);
      assert.match(
        String(execFileSync(process.execPath, [...args, 'gateway', '--help'])),
        /^Usage: musterd gateway/,
      );
      const path = `${join(modules, '.bin')}:${env.PATH}`;
      // A container's `command` replaces the entry point, and names the programs where etcd's image has them.
      const [, bin = ''] = /^COPY --from=install \/opt\/muster\/(\S+) \/usr\/local\/bin\/$/m.exec(text) ?? [];
      const run = (name: string, arg: string) =>
        execFileSync(join(folder, bin, name), [arg], { encoding: 'utf8', env: { ...env, PATH: path } });
      assert.match(run('etcd', '--version'), /^Muster Version: /m);
      for (const name of ['etcdctl', 'musterctl'])
        assert.match(run(name, 'version'), /^musterd ctl version: /);
    });
  }
});
