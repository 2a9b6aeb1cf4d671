// Run `npm run generate` while `musterd` runs, and then `npm start`.
import createClient from 'openapi-fetch';
import type { components, operations, paths } from './muster.js';

type Schemas = components['schemas'];

const client = createClient<paths>({ baseUrl: process.env.MUSTER_URL ?? 'http://127.0.0.1:2379' });

async function put(key: string, body: Schemas['EntryPut']) {
  const { error } = await client.PUT('/v1/entry', { params: { query: { key } }, body });
  if (error) throw new Error(error.detail);
}

async function get(key: string, encoding?: 'json' | 'base64') {
  const { data, error } = await client.GET('/v1/entry', { params: { query: { key, encoding } } });
  if (!data) throw new Error(error?.detail);
  return data;
}

await put('app/limits', { json: { rate: 10 } });
await put('app/greeting', { value: 'hello' });
await put('app/icon', { valueBase64: Buffer.from([0xff, 0x00]).toString('base64') });
console.log((await get('app/limits', 'json')).json);
console.log((await get('app/greeting')).value);
console.log(Buffer.from((await get('app/icon', 'base64')).valueBase64 ?? '', 'base64'));

// An instance expires after its `ttl`, unless you repeat this request or send heartbeats.
async function register(id: string, body: Schemas['InstancePut']) {
  const { error } = await client.PUT('/v1/services/{name}/instances/{id}', {
    params: { path: { name: 'orders', id } },
    body: { ttl: '5m', ...body },
  });
  if (error) throw new Error(error.detail);
}

async function find(query: operations['listInstances']['parameters']['query']) {
  const { data, error } = await client.GET('/v1/services/{name}/instances', {
    params: { path: { name: 'orders' }, query },
  });
  if (!data) throw new Error(error?.detail);
  return data.instances.map(({ id }) => id);
}

await register('a', { url: 'http://10.0.0.1', version: '1.4.0', tags: ['eu'], metadata: { team: 'red' } });
await register('b', { url: 'http://10.0.0.2', version: '2.0.0', tags: ['us'], metadata: { team: 'red' } });
await register('c', { url: 'http://10.0.0.3', version: '2.1.0', tags: ['eu'], metadata: { team: 'blue' } });
console.log('team red:', await find({ meta: ['team=red'] }));
console.log('tag eu:', await find({ tag: ['eu'] }));
console.log('version 2:', await find({ version: '^2' }));
