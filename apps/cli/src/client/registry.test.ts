import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

test('the commands that speak HTTP load neither gRPC nor the descriptors of its messages', () => {
  const program = `
    import { registerHooks } from 'node:module';
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
    await import('../run.ts');
    await import('./registry.ts');
    await import('../commands/config/read.ts');
    await import('../commands/service/service.ts');`;
  const options = { cwd: import.meta.dirname, encoding: 'utf8', timeout: 50_000 } as const;
  const loaded = execFileSync(process.execPath, ['--input-type=module', '-e', program], options).split('\n');

  assert(loaded.some((url) => url.endsWith('/core-client.ts')));
  assert.equal(
    loaded.find((url) => /@grpc|@bufbuild/.test(url)),
    undefined,
  );
});
