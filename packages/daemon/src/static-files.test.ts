import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { gunzipSync } from 'node:zlib';
import type { StaticFile } from '@muster/gateway';
import { openStaticFiles } from './static-files.ts';

const START = '<meta charset="utf-8"><p>start';
const textOf = (file: StaticFile | undefined) => new TextDecoder().decode(file?.body);

describe('static files', () => {
  let directory: string;
  const write = async (files: Record<string, string>) => {
    for (const [name, text] of Object.entries(files)) {
      await mkdir(dirname(join(directory, name)), { recursive: true });
      await writeFile(join(directory, name), text);
    }
  };
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'muster-static-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  it("tell the console a proxy's port, at each path of its page", async () => {
    await write({ 'index.html': START });
    const file = await openStaticFiles(directory, 7900);
    for (const path of ['/', '/ui', '/ui/'])
      assert.match(textOf(await file(path)), /<meta name="proxy-port" content="7900">/, path);
  });

  it('are served below /ui/, the start page at /ui/ and /, hashed names for ever', async () => {
    await write({ 'index.html': START, 'assets/main-Ab3dE_9x.js': 'x', 'sdk.js': 'y', 'docs/a.js': 'z' });
    const file = await openStaticFiles(directory);
    assert.equal(textOf(await file('/ui/')), START);
    const start = await file('/');
    // Its links are relative, and so below whatever path a proxy has put before it.
    assert.equal(textOf(start), '<meta charset="utf-8"><base href="ui/"><p>start');
    assert.equal(await file('/ui'), start);
    assert.equal(start?.cacheControl, 'no-cache');
    assert.equal(start?.contentType, 'text/html; charset=utf-8');
    const script = await file('/ui/assets/main-Ab3dE_9x.js');
    assert.equal(script?.contentType, 'text/javascript; charset=utf-8');
    assert.match(script?.cacheControl ?? '', /immutable/);
    const sdk = await file('/sdk.js');
    assert.equal(textOf(sdk), 'y');
    assert.equal(sdk?.cacheControl, 'no-cache');
    assert.match(sdk?.etag ?? '', /^"[\w-]{22}"$/);
    assert.notEqual(sdk?.etag, script?.etag);
    for (const path of [
      '/ui/sdk.js',
      '/ui/docs/a.js',
      '/docs/../sdk.js',
      '/none',
      '/ui/none',
      '/ui/../index.html',
      '/ui/assets',
      '/ui//index.html',
      '/index.html',
    ])
      assert.equal(await file(path), undefined, path);
  });

  it('include the API viewer, which is read only when somebody asks for it', async () => {
    const name = 'docs/swagger-ui-bundle.js';
    await write({ 'index.html': START, 'docs/index.html': START, [name]: 'before' });
    const file = await openStaticFiles(directory);
    await file('/ui/');
    await write({ [name]: 'asked' });
    assert.equal(textOf(await file('/docs')), '<meta charset="utf-8"><base href="docs/"><p>start');
    await write({ [name]: 'after' });
    const script = await file(`/${name}`);
    assert.equal(textOf(script), 'asked');
    // The end of its name only looks like a hash.
    assert.equal(script?.cacheControl, 'no-cache');
  });

  it('are compressed once, if that gains something', async () => {
    const long = 'text '.repeat(1000);
    await write({ 'long.css': long, 'short.css': 'a', 'long.png': long });
    const file = await openStaticFiles(directory);
    const gzipped = (await file('/ui/long.css'))?.gzipped;
    assert.ok(gzipped);
    assert.equal(gunzipSync(await gzipped()).toString(), long);
    assert.equal(await gzipped(), await gzipped());
    for (const path of ['/ui/short.css', '/ui/long.png'])
      assert.equal((await file(path))?.gzipped, undefined);
  });

  it('are read again after a failure, and a wrong directory is refused at the start', async () => {
    const file = await openStaticFiles(directory);
    await write(Object.fromEntries(Array.from({ length: 201 }, (_, i) => [`many/${i}`, ''])));
    await assert.rejects(openStaticFiles(directory), /more than 200 files/);
    await assert.rejects(file('/ui/'), /more than 200 files/);
    await rm(join(directory, 'many'), { recursive: true });
    assert.ok(await file('/ui/'));
  });

  it('say how to build the pages where there are none', async () => {
    const file = await openStaticFiles('/nonexistent/dist');
    for (const path of ['/', '/docs']) assert.match(textOf(await file(path)), /npm start/);
    assert.equal(await file('/ui/index.html'), undefined);
  });
});
