/** `npm run release`: builds the packages, the chart and their checksums, and prints the commands that publish and install them. */
import { hash } from 'node:crypto';
import { cpSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT } from '../repository.ts';
import { VERSION } from './build.ts';
import { checkPackage, packPackage } from './pack.ts';
import { NAMES, PUBLISHED } from './published.ts';
import { writeTarball } from './tarball.ts';

const OUT = join(ROOT, 'apps/dev/dist');
const DEPLOY = join(ROOT, 'apps/musterd/deploy');
const PLATFORMS = 'linux/amd64,linux/arm64';
const REGISTRY = 'REGISTRY.EXAMPLE/YOU';
/** npm refuses to publish a prerelease without a tag. */
const TAG = VERSION.includes('-') ? 'next' : 'latest';

rmSync(OUT, { recursive: true, force: true });
const tarballs: string[] = [];
for (const what of PUBLISHED) {
  const tarball = await packPackage(what, OUT);
  await checkPackage(tarball);
  tarballs.push(tarball);
  const kilobytes = (statSync(tarball).size / 1000).toFixed(0);
  console.log(`${what.name}: ${kilobytes} kB\n  npm publish --tag ${TAG} "${tarball}"`);
  if (what.name === NAMES.musterd) console.log(`the image, with it:\n  ${prepareImage(tarball)}`);
}
const chart = join(OUT, `muster-${VERSION}.tgz`);
writeTarball(chart, join(DEPLOY, 'chart'), 'muster');
console.log(`the chart:\n  helm push "${chart}" oci://${REGISTRY}/charts`);
const sums = [...tarballs, chart].map((file) => `${hash('sha256', readFileSync(file))}  ${basename(file)}\n`);
writeFileSync(join(OUT, 'SHA256SUMS'), sums.join(''));
console.log(`the checksums, in ${join(OUT, 'SHA256SUMS')}:\n  ${sums.join('  ').trimEnd()}`);
console.log(`\nTo try the packages in another project:\n  npm install "${tarballs.join('" "')}"`);

/** Creates the image's build context. Returns the command that builds and pushes the image. */
function prepareImage(musterd: string): string {
  const folder = join(OUT, 'image');
  for (const file of [join(DEPLOY, 'Dockerfile'), musterd]) cpSync(file, join(folder, basename(file)));
  return `docker buildx build --platform ${PLATFORMS} --tag ${REGISTRY}/muster:${VERSION} --push "${folder}"`;
}
