/** In Compose, the name of a service is a host name. This finds the places in which a service of `muster.yaml` counts on that. */
import { createScope, interpolate } from '../supervisor/references.ts';
import type { DeclaredService } from './service.ts';

/** Each pattern finds a host, with its port if it has one. */
const HOST_PATTERNS: readonly RegExp[] = [
  // postgres://app:secret@db:5432/shop, and app:secret@tcp(db:3306)/shop
  /(?::\/\/(?:[^\s/]*@)?|@tcp\()(?<host>[\w.-]+)(?<port>:\d+)?(?=[\s/?#,;)"']|:\$|$)/g,
  // db:5432, also in a list. The tag of an image, as in redis:7, is shorter than a port.
  /(?<=^|[\s,="'])(?<host>[\w.-]+)(?<port>:(?:80|\d{3,5}))(?=[\s/,;"']|$)/g,
  // DB_HOST=db, host=db port=5432, Server=db;Database=shop and --host db
  /(?:(?:host(?:name|s)?|server|addr(?:ess)?)=|--host )(?<host>[\w.-]+)(?=[\s,;"']|$)/gi,
];

/** Returns a warning for each such place. `names` has the name under which each key of the file registers. */
export function listHostWarnings(
  { spec, variables }: DeclaredService,
  names: ReadonlyMap<string, string>,
): { readonly field: readonly string[]; readonly problem: string }[] {
  const scope = { ...createScope(spec.env, spec.dotEnv), isLenient: true };
  const advise = (prefix: string, text: string) => findAdvice(prefix + interpolate('', text, scope), names);

  const inVariables = [...variables].flatMap(([name, { text, place }]) =>
    advise(`${name}=`, text).map((problem) =>
      place
        ? { field: ['env_file'], problem: `${place}: ${name}: ${problem}` }
        : { field: ['environment', name], problem },
    ),
  );
  const inCommand = advise('', [spec.command].flat().join(' ')).map((problem) => ({
    field: ['command'],
    problem,
  }));
  return [...inVariables, ...inCommand];
}

/** The advice quotes only the host and the port, because the rest may hold a password. */
function findAdvice(text: string, names: ReadonlyMap<string, string>): string[] {
  const advice = new Map<string, string>();
  for (const { groups } of HOST_PATTERNS.flatMap((pattern) => [...text.matchAll(pattern)])) {
    const { host = '', port = '' } = groups ?? {};
    const name = host === 'localhost' ? undefined : names.get(host);
    if (name === undefined) continue;

    const parts = `\${${name}.host} and \${${name}.port}`;
    const remedy = port ? `in place of ${host}${port}` : `in its place, or else ${parts}`;
    advice.set(host, `${host} is a service, and no host has its name: write \${${name}.address} ${remedy}`);
  }
  return [...advice.values()];
}
