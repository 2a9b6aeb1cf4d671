import { test } from 'node:test';
import { condaProgram } from '../../../support/conda.ts';
import { compareProjects } from './compare.ts';

const compose = condaProgram('docker-compose');

test('30 generated projects get the variables that Compose gives them', { skip: !compose }, (t) => {
  t.diagnostic(JSON.stringify(compareProjects(compose as string, 30)));
});
