import { join } from 'node:path';
import { runInClone } from '../../support/packed.ts';
import { describeReadme, find } from './readme-suite.ts';

describeReadme('the README', (project) =>
  runInClone(join(project, '../a clone'), find(/^npm run release\n(CLONE=[^`]+)/m)),
);
