/** `npm run release`: builds and checks the packages, and prints the commands that publish and install them. */
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT } from '../repository.ts';
import { readManifest } from './build.ts';
import { checkPackage, packPackage } from './pack.ts';
import { NAMES, PUBLISHED } from './published.ts';

const OUT = join(ROOT, 'apps/dev/dist');
const DEPLOY = join(ROOT, 'apps/musterd/deploy');
const PLATFORMS = 'linux/amd64,linux/arm64';
const REGISTRY = 'REGISTRY.EXAMPLE/YOU';
const { version } = readManifest('apps/musterd');

rmSync(OUT, { recursive: true, force: true });
const tarballs: string[] = [];
for (const what of PUBLISHED) {
  const tarball = await packPackage(what, OUT);
  await checkPackage(tarball);
  tarballs.push(tarball);
  console.log(`${what.name}: ${(statSync(tarball).size / 1000).toFixed(0)} kB\n  npm publish "${tarball}"`);
  if (what.name === NAMES.musterd) console.log(`the image, with it:\n  ${prepareImage(tarball)}`);
}
console.log(`the chart:\n  ${packChart()}`);
console.log(`\nTo try the packages in another project:\n  npm install "${tarballs.join('" "')}"`);

/** Creates the image's build context. Returns the command that builds and pushes the image. */
function prepareImage(musterd: string): string {
  const folder = join(OUT, 'image');
  for (const file of [join(DEPLOY, 'Dockerfile'), musterd]) cpSync(file, join(folder, basename(file)));
  return `docker buildx build --platform ${PLATFORMS} --tag ${REGISTRY}/muster:${version} --push "${folder}"`;
}

/** Packs the chart as `helm package` would. Returns the command that pushes it. */
function packChart(): string {
  const file = join(OUT, `muster-${version}.tgz`);
  cpSync(join(DEPLOY, 'chart'), join(OUT, 'muster'), { recursive: true });
  execFileSync('tar', ['-czf', file, '-C', OUT, 'muster']);
  return `helm push "${file}" oci://${REGISTRY}/charts`;
}
