/** npm clones the last commit of this repository, and installs and builds everything anew. */
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { ROOT } from '../../../apps/dev/src/repository.ts';
import { describeReadme, find } from '../../interop/docs/readme-suite.ts';
import { plainEnv } from '../../support/packed.ts';

const INSTALL_MS_MAX = 900_000;

describeReadme('the README, installed from a git URL', async (cwd) => {
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
  const source = find(/`npm install (\S+git\+)URL`/) + pathToFileURL(ROOT);
  await promisify(execFile)('npm', ['install', source], { cwd, env: plainEnv(), timeout: INSTALL_MS_MAX });
});
