// undici needs the global `File` of Node 20 while it loads, and fails obscurely without it. This file is imported first to
// give a clear error.
if (globalThis.File === undefined) {
  throw new Error(
    `Muster's SDK needs Node 20.19 or newer, and this is Node ${process.versions.node}. Install a newer one from https://nodejs.org`,
  );
}
