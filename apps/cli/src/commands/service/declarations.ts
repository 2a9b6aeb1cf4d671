/** Reads the file of `service apply`, which maps `services` to names, names to ids, and ids to registrations. */
import {
  checkValues,
  FieldError,
  hostAndPort,
  NAME_FIELDS,
  parseRegistration,
  type Registration,
} from '@muster/contract';
import { parse } from 'yaml';
import { Exit, Failure } from '../../process/failure.ts';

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
  const attempt = (where: string, check: () => void) => {
    try {
      check();
    } catch (error) {
      if (!(error instanceof FieldError)) throw error;
      problems.push(
        `${where}: ${error.message.replace(/expected text.*got [\d.]+$/, '$&: put the value in quotes')}`,
      );
    }
  };
  const services = new Map<string, Map<string, Registration>>();
  for (const [service, instances] of Object.entries(root.services)) {
    const own = new Map<string, Registration>();
    services.set(service, own);
    attempt(service, () => checkValues(NAME_FIELDS, { name: service }));
    if (!isMap(instances))
      problems.push(`${service}: expected instances by their ids, such as ${EXAMPLE}, or {}`);
    for (const [id, fields] of Object.entries(isMap(instances) ? instances : {}))
      attempt(`${service}/${id}`, () => own.set(id, parseDeclaredInstance(id, fields)));
  }
  if (problems.length > 0) throw refuse(problems);
  return services;
}

function parseDeclaredInstance(id: string, fields: unknown): Registration {
  checkValues(NAME_FIELDS, { id });
  if (!isMap(fields)) throw new FieldError('id', `the fields of an instance under it, as in ${EXAMPLE}`);
  if (fields.permanent === false)
    throw new FieldError('permanent', 'true, because a file declares only permanent instances');
  const registration = parseRegistration({ ...fields, permanent: true });
  if (!hostAndPort(registration.put)) throw new FieldError('url', 'a value, or else address and port');
  return registration;
}

function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
