/** All that puts a secret into the registry, or makes somebody speak about one. */
import assert from 'node:assert/strict';
import type { Prng } from '@muster/base';
import type { Marks } from './marks.ts';
import type { Session } from './session.ts';

export type Scene = {
  readonly session: Session;
  readonly prng: Prng;
  readonly marks: Marks;
  /** A server of the test's own, which answers health checks. */
  readonly instanceUrl: string;
  /** Returns a value of `db` that its reader refuses with a message that quotes it. */
  readonly createRefused: () => string;
};

const PUBLISHERS = ['root', 'admin', 'operator', 'pipeline'];
const REFUSED = 422;
const JSON_TYPE = { 'content-type': 'application/json' };

/** For each format, a text with a name and a value, and a text with a mistake. */
const FORMATS: Readonly<Record<string, (name: string, value: string) => [valid: string, broken: string]>> = {
  json: (name, value) => [`{"${name}":"${value}"}`, `{"${name}":"${value}","${name}":${value}}`],
  yaml: (name, value) => [`# ${value}\n${name}: ${value}`, `${name}: 1\n${name}: *${value}`],
  toml: (name, value) => [`${name} = "${value}"`, `${name} = ${value}`],
  env: (name, value) => [`${name}=${value}`, `${name}="${value}`],
  properties: (name, value) => [`a=${value}\n${name}`, `${name}=\\u${value}`],
};

async function write(
  { session, prng }: Scene,
  request: string,
  body: string,
  expected: number,
): Promise<void> {
  const headers = { ...JSON_TYPE, prefer: 'wait' };
  const asked = { body, headers, delivers: expected === REFUSED };
  const { status, text } = await session.ask(prng.pick(PUBLISHERS), request, asked);
  assert.equal(status, expected, `${request}: ${text}`);
}

function createTexts({ marks }: Scene, format: string): [valid: string, broken: string] {
  return FORMATS[format]?.(marks.create('a name'), marks.create('a value')) as [string, string];
}

export const createSecret = ({ marks }: Pick<Scene, 'marks'>): string =>
  JSON.stringify({ password: marks.create('a value'), keys: { [marks.create('a name')]: 'acme' } });

/** They work in any order. The names of the secrets are `db`, which has a reader, and those of the formats. */
export const WRITES: readonly ((scene: Scene) => Promise<void>)[] = [
  ...Object.keys(FORMATS).map((format) => async (scene: Scene) => {
    const path = `/v1/configs/${format}?format=${format}&secret=true`;
    await write(scene, `PUT ${path}`, createTexts(scene, format)[1], 400);
    for (const more of ['', '&dryRun=true', '', '&ns=prod'])
      await write(scene, `PUT ${path}${more}`, createTexts(scene, format)[0], 200);
    await write(scene, `POST /v1/configs/${format}/rollback`, '', 200);
  }),

  async function publishFiles(scene) {
    for (const format of ['text', 'binary'])
      await write(
        scene,
        `PUT /v1/configs/${format}?format=${format}&secret=true`,
        scene.marks.create('a value'),
        200,
      );
  },

  async function rotate(scene) {
    const patch = JSON.stringify({ keys: { [scene.marks.create('a name')]: scene.marks.create('a value') } });
    await write(scene, 'PUT /v1/configs/db?now=true', createSecret(scene), 200);
    await write(scene, 'PATCH /v1/configs/db?now=true', patch, 200);
  },

  async function beRefused(scene) {
    const badKey = JSON.stringify({ password: 'long enough', keys: { [scene.marks.create('a name')]: 1 } });
    for (const text of [scene.createRefused(), badKey])
      for (const query of ['', '?dryRun=true'])
        await write(scene, `PUT /v1/configs/db${query}`, text, REFUSED);
    await write(scene, 'PUT /v1/configs/shop', '{"pageSize":"many","keys":{}}', REFUSED);
  },

  async function addPublicObject(scene) {
    await write(scene, 'PUT /v1/configs/shop?now=true', '{"pageSize":3,"extra":{}}', 200);
  },

  async function applyAndDelete(scene) {
    const file = { name: 'applied', format: 'properties', secret: true };
    for (const files of [[{ ...file, text: createTexts(scene, 'properties')[0] }], []])
      await write(scene, 'POST /v1/configs', JSON.stringify({ owner: 'hunt', files }), 200);
  },

  async function registerCheck({ session, marks, instanceUrl }) {
    const check = { http: '/health', interval: '1h', headers: { authorization: marks.create('a header') } };
    const body = JSON.stringify({ url: instanceUrl, ttl: '10m', check });
    const { status, text } = await session.ask('shop', 'PUT /v1/services/shop/instances/a', {
      body,
      headers: JSON_TYPE,
    });
    assert.equal(status, 201, text);
  },
];
