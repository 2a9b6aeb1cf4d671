import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { loadStatic } from './static-files.ts';

const START = '<meta charset="utf-8"><p>start';

describe('static files', () => {
  it('are served below /ui/, the start page at /ui/ and /, hashed names for ever', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'muster-static-'));
    try {
      await mkdir(join(directory, 'assets'));
      await writeFile(join(directory, 'index.html'), START);
      await writeFile(join(directory, 'assets', 'main-Ab3dE_9x.js'), 'x');
      await writeFile(join(directory, 'sdk.js'), 'y');
      const file = await loadStatic(directory);
      const text = (path: string) => new TextDecoder().decode(file(path)?.body);
      assert.equal(text('/ui/'), START);
      // Its links are relative, and so below whatever path a proxy has put before it.
      assert.equal(text('/'), '<meta charset="utf-8"><base href="ui/"><p>start');
      assert.equal(file('/ui'), file('/'));
      assert.equal(file('/')?.cacheControl, 'no-cache');
      assert.equal(file('/')?.contentType, 'text/html; charset=utf-8');
      const script = file('/ui/assets/main-Ab3dE_9x.js');
      assert.equal(script?.contentType, 'text/javascript; charset=utf-8');
      assert.match(script?.cacheControl ?? '', /immutable/);
      const sdk = file('/sdk.js');
      assert.equal(text('/sdk.js'), 'y');
      assert.equal(sdk?.cacheControl, 'no-cache');
      assert.match(sdk?.etag ?? '', /^"[\w-]{22}"$/);
      assert.notEqual(sdk?.etag, script?.etag);
      for (const path of [
        '/ui/sdk.js',
        '/none',
        '/ui/none',
        '/ui/../index.html',
        '/ui/assets',
        '/ui//index.html',
        '/index.html',
      ])
        assert.equal(file(path), undefined);
    } finally {
      await rm(directory, { recursive: true });
    }
  });

  it('say how to build the dashboard where there is none', async () => {
    const file = await loadStatic('/nonexistent/dist');
    assert.match(new TextDecoder().decode(file('/')?.body), /npm start/);
    assert.equal(file('/ui/index.html'), undefined);
  });
});
