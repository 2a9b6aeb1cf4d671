import assert from 'node:assert/strict';
import { CertificateAuthority } from './certificates.ts';

/** The TypeScript that a document shows. */
export function examplesOf(markdown: string): string[] {
  return [...markdown.matchAll(/^```ts\n([\s\S]*?)^```/gm)].map(([, code]) => code as string);
}

/** Fails unless an example has printed, in this order, what comments after its `console.log(…);` say. */
export function assertPrints(code: string, stdout: string): void {
  const expected = [...code.matchAll(/console\.log\(.*\); \/\/ (.+)$/gm)].map(([, text]) => text);
  const printed = stdout.split('\n').filter((line) => expected.includes(line));
  assert.deepEqual(printed, expected, stdout);
}

/** Creates the PEM files that examples read from `TLS_DIR`, and returns their directory. */
export function exampleCertificates(): string {
  const authority = new CertificateAuthority();
  for (const name of ['billing', 'shop'])
    authority.issue({ name, hosts: [`${name}.muster`], addresses: [] }, name);
  return authority.directory;
}
