import { dirname, resolve } from 'node:path';
import type { Environment } from '@muster/base';

/** Where a service is declared. */
export type DeclarationSite = {
  /** The path of `muster.yaml`. It is absent for a command line. */
  readonly file?: string;
  /** The environment of `musterd`. */
  readonly env: Environment;
  /** A lane that replaces those in the file. */
  readonly lane?: string | undefined;
  /** Is told of what is probably a mistake, although Compose accepts it. */
  readonly warn?: (text: string) => void;
};

/** A path starts at the folder of the file, or else at the working folder. */
export function resolvePath({ file }: DeclarationSite, path: string): string {
  return resolve(file === undefined ? '.' : dirname(file), path);
}
