/** Prepares the container image's build context and the Helm chart. Pushing them is left to the releaser. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readManifest } from './build.ts';

const DEPLOY = fileURLToPath(new URL('../../../musterd/deploy', import.meta.url));
const PLATFORMS = 'linux/amd64,linux/arm64';
const REGISTRY = 'REGISTRY.EXAMPLE/YOU';

/** Creates the image's build context. Returns the command that builds and pushes the image. */
export function imageFolder(musterd: string, into: string): string {
  const folder = join(into, 'image');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  cpSync(join(DEPLOY, 'Dockerfile'), join(folder, 'Dockerfile'));
  cpSync(musterd, join(folder, basename(musterd)));
  const { version } = readManifest('apps/musterd');
  return `docker buildx build --platform ${PLATFORMS} --tag ${REGISTRY}/muster:${version} --push "${folder}"`;
}

/** Packs the chart as `helm package` would. Returns the command that pushes it. */
export function packChart(into: string): string {
  const { version } = readManifest('apps/musterd');
  const folder = join(into, 'muster');
  const file = join(into, `muster-${version}.tgz`);
  rmSync(folder, { recursive: true, force: true });
  cpSync(join(DEPLOY, 'chart'), folder, { recursive: true });
  execFileSync('tar', ['-czf', file, '-C', into, 'muster']);
  rmSync(folder, { recursive: true });
  return `helm push "${file}" oci://${REGISTRY}/charts`;
}
