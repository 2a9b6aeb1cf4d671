/** A name of a type says which type is meant, so no two files of the product export the same one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { product, withoutComments } from './sources.ts';

const SDK = 'packages/sdk/src';

/** Published names whose two declarations mean the same. */
const PAIRS: Record<string, readonly string[]> = {
  // The SDK's entry for Node extends the type that its entry for browsers publishes.
  Client: [`${SDK}/client.ts`, `${SDK}/node/client-types.ts`],
  ConnectOptions: [`${SDK}/client.ts`, `${SDK}/node/connect.ts`],
  RegisterOptions: [`${SDK}/node/registration/register-options.ts`, `${SDK}/services/services.ts`],
  Registration: [`${SDK}/node/registration/register.ts`, `${SDK}/services/services.ts`],
  ServiceView: [`${SDK}/node/client-types.ts`, `${SDK}/services/service-view.ts`],
  Services: [`${SDK}/node/client-types.ts`, `${SDK}/services/services.ts`],
  ViewEvents: [`${SDK}/node/client-types.ts`, `${SDK}/services/service-view.ts`],
  // The SDK publishes its own form of a schema of the OpenAPI document.
  Instance: ['packages/contract/src/resources.ts', `${SDK}/services/service-view.ts`],
  ScopedToken: ['packages/contract/src/resources.ts', `${SDK}/auth.ts`],
};

const DECLARATION = /(?<=^export (?:declare )?(?:abstract )?(?:type|interface|class) )\w+/gm;

test('no two exported types share a name, unless they mean the same', () => {
  const pathsByName = new Map<string, string[]>();
  for (const { path, text } of product) {
    if (path.includes('/gen/')) continue;
    for (const [name] of withoutComments(text).matchAll(DECLARATION))
      pathsByName.getOrInsert(name, []).push(path);
  }

  const shared = [...pathsByName].filter(([, paths]) => paths.length > 1);
  assert.deepEqual(Object.fromEntries(shared.map(([name, paths]) => [name, paths.sort()])), PAIRS);
});
