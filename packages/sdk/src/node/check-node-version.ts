// On an older Node, undici fails obscurely. This file is imported first to give a clear error. Bun and Deno name a
// version of Node too, which says little about them.
const { node, bun, deno } = process.versions;
if (!bun && !deno && Number.parseInt(node, 10) < 26) {
  throw new Error(
    `Muster's SDK needs Node 26 or newer, and this is Node ${node}. Install a newer one from https://nodejs.org`,
  );
}
