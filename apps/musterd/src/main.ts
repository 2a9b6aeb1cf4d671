#!/usr/bin/env node
// Check the Node version before importing anything that an older Node could not parse.
const { node, bun, deno } = process.versions;
if (!bun && !deno && Number.parseInt(node, 10) < 26) {
  console.error(`musterd needs Node 26 or newer, and this is Node ${node}.
Install a newer one from https://nodejs.org.`);
  process.exitCode = 1;
} else {
  await (await import('./process/engine.ts')).configureEngine(process.argv[2]);
  const { musterd } = await import('./musterd.ts');
  await musterd(process.argv.slice(2));
}
