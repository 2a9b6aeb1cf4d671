/**
 * Keeps Muster's public surface in the text files of this folder, so that a change of it shows in a diff. The REST API is in
 * openapi/gateway.v1.yaml, and packages/gateway/src/v1/openapi/document.test.ts compares the routes with the served copy.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { NAMES, PUBLISHED } from '../../../apps/dev/src/release/published.ts';
import { ROOT, read } from '../../../apps/dev/src/repository.ts';
import { formatCtl, formatGateway, formatMember, formatMusterd } from './commands.ts';
import { formatTypes } from './types.ts';

const UPDATE = 'UPDATE_SURFACE=1 npm test -- test/smoke/surface';

function assertRecorded(name: string, actual: string): void {
  const path = `test/smoke/surface/${name}.txt`;
  if (process.env.UPDATE_SURFACE) writeFileSync(join(ROOT, path), actual);
  const [lines, recorded] = [actual.split('\n'), read(path).split('\n')];
  const at = [...lines, undefined].findIndex((line, i) => line !== recorded[i]);
  if (at === -1) return;
  assert.fail(`The public surface differs from ${path}, first in line ${at + 1}:
- ${recorded[at]}
+ ${lines[at]}
If you mean to change it, run this command and review the diff: ${UPDATE}`);
}

test('the commands and flags are as recorded', async () => {
  assertRecorded('musterd', await formatMusterd());
  assertRecorded('musterd-ctl', formatCtl());
  assertRecorded('musterd-server', formatMember());
  assertRecorded('musterd-gateway', formatGateway());
});

test("the SDK's types are as recorded", () => {
  const sdk = PUBLISHED.find(({ name }) => name === NAMES.sdk) ?? assert.fail('the SDK is not published');
  assertRecorded('sdk', formatTypes(sdk));
});

const openApi = parse(read('openapi/gateway.v1.yaml'));

test('the servers route by the OpenAPI document that is checked in', () => {
  const served = JSON.parse(read('packages/gateway/src/v1/gen/openapi.json'));
  assert.ok(JSON.stringify(served) === JSON.stringify(openApi), 'run: npm run generate');
});

test('the chart, the OpenAPI document and the changelog have the version of package.json', () => {
  const { version } = JSON.parse(read('package.json'));
  const chart = parse(read('apps/musterd/deploy/chart/Chart.yaml'));
  const changelog = /^## (\d\S+)/m.exec(read('CHANGELOG.md'))?.[1];
  assert.deepEqual(
    { chart: chart.version, image: chart.appVersion, openApi: openApi.info.version, changelog },
    { chart: version, image: version, openApi: version, changelog: version },
  );
});
