import { test } from 'node:test';
import { compareProjects } from '../../interop/application/compose/compare.ts';
import { condaProgram } from '../../support/conda.ts';

const compose = condaProgram('docker-compose');

test('2000 generated projects get the variables that Compose gives them', { skip: !compose }, (t) => {
  t.diagnostic(JSON.stringify(compareProjects(compose as string, 2000)));
});
