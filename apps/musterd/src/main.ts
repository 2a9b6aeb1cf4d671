#!/usr/bin/env node
// Check the Node version before importing anything that an older Node could not parse.
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 20 || (major === 20 && minor < 19)) {
  console.error(`musterd needs Node 20.19 or newer, and this is Node ${process.versions.node}.
Install a newer one from https://nodejs.org.`);
  process.exitCode = 1;
} else {
  await (await import('./process/engine.ts')).configureEngine(process.argv[2]);
  const { musterd } = await import('./musterd.ts');
  await musterd(process.argv.slice(2));
}
