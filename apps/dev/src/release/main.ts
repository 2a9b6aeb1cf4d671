/** `npm run release`: builds and checks the packages, and prints the commands that publish and install them. */
import { mkdirSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { imageFolder, packChart } from './containers.ts';
import { checkPackage, packPackage } from './pack.ts';
import { NAMES, PUBLISHED } from './published.ts';

const OUT = fileURLToPath(new URL('../../dist', import.meta.url));
mkdirSync(OUT, { recursive: true });

const tarballs: string[] = [];
for (const what of PUBLISHED) {
  const tarball = await packPackage(what, OUT);
  await checkPackage(tarball);
  tarballs.push(tarball);
  console.log(`${what.name}: ${(statSync(tarball).size / 1000).toFixed(0)} kB\n  npm publish "${tarball}"`);
  if (what.name === NAMES.musterd) console.log(`the image, with it:\n  ${imageFolder(tarball, OUT)}`);
}
console.log(`the chart:\n  ${packChart(OUT)}`);
console.log(`\nTo try the packages in another project:\n  npm install "${tarballs.join('" "')}"`);
