/** The REST API's rules for names and ids. */
import { badArgs } from '../../process/failure.ts';

const NAMESPACE = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;
export const SERVICE = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
export const SERVICE_RULE =
  "a service's name begins with a letter or a digit, and has up to 128 of those and '._-'";
export const INSTANCE = /^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$/;
export const INSTANCE_RULE = "an id begins with a letter or a digit, and has up to 128 of those and '._:@-'";

export function checkNamespace(ns: string): void {
  if (NAMESPACE.test(ns)) return;
  throw badArgs(
    `--namespace ${JSON.stringify(ns)}: a namespace begins with a letter or a digit, and has up to 64 of those and '._-'`,
  );
}
