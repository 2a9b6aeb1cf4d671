/** Reads the file of `service apply`, which maps `services` to names, names to ids, and ids to registrations. */
import { hostAndPort, KvError } from '@muster/contract';
import { parseRegistration } from '@muster/gateway/instance-put';
import type { Registration } from '@muster/registry';
import { parse } from 'yaml';
import { Exit, Failure } from '../../process/failure.ts';
import { INSTANCE, INSTANCE_RULE, SERVICE, SERVICE_RULE } from './names.ts';

/** The registrations by service and id. A service may have none. */
export type Declarations = ReadonlyMap<string, ReadonlyMap<string, Registration>>;

const PROBLEMS_SHOWN = 20;
const EXAMPLE = '{main: {address: 10.0.0.5, port: 6379, check: {tcp: true}}}';

/** Throws a `Failure` that lists what is wrong in the whole file. */
export function parseDeclarations(text: string, file: string): Declarations {
  const refuse = (problems: readonly string[]) => {
    const more = problems.length > PROBLEMS_SHOWN ? [`and ${problems.length - PROBLEMS_SHOWN} more`] : [];
    const lines = [
      `${file} is not valid, so nothing was written:`,
      ...problems.slice(0, PROBLEMS_SHOWN),
      ...more,
    ];
    return new Failure(lines.join('\n  '), Exit.INVALID_INPUT);
  };
  let root: unknown;
  try {
    // Ids such as 007 must stay as they are written, and thousands of instances may share one check by an alias.
    root = parse(text, { stringKeys: true, merge: true, maxAliasCount: 1_000_000, logLevel: 'error' });
  } catch (error) {
    throw refuse([(error as Error).message.replace(/:?\n.*|; please use .*/s, '')]);
  }
  if (!isMap(root) || !isMap(root.services))
    throw refuse([`expected a map such as services: {redis: ${EXAMPLE}}`]);
  const unknown = Object.keys(root).filter((key) => key !== 'services');
  const problems = unknown.map(
    (key) => `${key}: expected only services here${key === 'namespace' ? ': use --namespace' : ''}`,
  );
  const services = new Map<string, Map<string, Registration>>();
  for (const [service, instances] of Object.entries(root.services)) {
    const own = new Map<string, Registration>();
    services.set(service, own);
    if (!SERVICE.test(service)) problems.push(`${service}: ${SERVICE_RULE}`);
    if (!isMap(instances))
      problems.push(`${service}: expected instances by their ids, such as ${EXAMPLE}, or {}`);
    for (const [id, fields] of Object.entries(isMap(instances) ? instances : {})) {
      const parsed = INSTANCE.test(id) ? parseDeclaredFields(fields) : INSTANCE_RULE;
      if (typeof parsed === 'string') problems.push(`${service}/${id}: ${parsed}`);
      else own.set(id, parsed);
    }
  }
  if (problems.length > 0) throw refuse(problems);
  return services;
}

/** Returns what is wrong if the fields are no registration. */
function parseDeclaredFields(fields: unknown): Registration | string {
  if (!isMap(fields)) return `expected the fields of an instance under its id, as in ${EXAMPLE}`;
  if (fields.permanent === false) return 'permanent: a file declares only permanent instances';
  try {
    const registration = parseRegistration({ ...fields, permanent: true });
    return hostAndPort(registration.put) ? registration : 'expected url, or address and port';
  } catch (error) {
    const { code, detail = '' } = KvError.from(error);
    if (code !== 'BAD_REQUEST') throw error;
    return detail.replace(/^body \/(: )?/, '').replace(/: expected string$/, '$&: put the value in quotes');
  }
}

function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
