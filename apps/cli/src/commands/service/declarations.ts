/** Reads the file of `service apply`. Its `services` maps names to ids, and those to registrations. Its `rules` maps names to rules. */

import { hostAndPort, type Rules } from '@muster/contract';
import {
  checkValues,
  FieldError,
  NAME_FIELDS,
  type ParsedRegistration,
  parseRegistration,
  parseRules,
} from '@muster/services';
import { refuseFile } from '../../process/failure.ts';
import { isMap, parseYamlFile } from '../../process/yaml-file.ts';

export type Declarations = {
  /** The registrations by service and id. A service may have none. */
  readonly services: ReadonlyMap<string, ReadonlyMap<string, ParsedRegistration>>;
  readonly rules: ReadonlyMap<string, Rules>;
};

const EXAMPLE = '{main: {address: 10.0.0.5, port: 6379, check: {tcp: true}}}';

/** Throws a `CommandFailure` that lists what is wrong in the whole file. With `only`, the file is the rules of that service. */
export function parseDeclarations(text: string, file: string, only = ''): Declarations {
  const refuse = (problems: readonly string[]) => refuseFile(file, problems);
  let root = parseYamlFile(text, file);
  if (only !== '') root = { rules: { [only]: root } };
  if (isMap(root) && 'routes' in root) throw refuse(['routes: name their service with --service']);
  const { services: declared = {}, rules: routed = {}, ...others } = isMap(root) ? root : {};
  if (!isMap(root) || !isMap(declared) || !isMap(routed) || !('services' in root || 'rules' in root))
    throw refuse([`expected a map such as services: {redis: ${EXAMPLE}}, or rules: {orders: {routes: []}}`]);
  const unknown = Object.keys(others);
  const problems = unknown.map(
    (key) => `${key}: expected only services and rules here${key === 'namespace' ? ': use --namespace' : ''}`,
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
  const services = new Map<string, Map<string, ParsedRegistration>>();
  for (const [service, instances] of Object.entries(declared)) {
    const own = new Map<string, ParsedRegistration>();
    services.set(service, own);
    attempt(service, () => checkValues(NAME_FIELDS, { name: service }));
    if (!isMap(instances))
      problems.push(`${service}: expected instances by their ids, such as ${EXAMPLE}, or {}`);
    for (const [id, fields] of Object.entries(isMap(instances) ? instances : {}))
      attempt(`${service}/${id}`, () => own.set(id, parseDeclaredInstance(id, fields)));
  }
  const rules = new Map<string, Rules>();
  for (const [service, document] of Object.entries(routed))
    attempt(`rules of ${service}`, () => {
      checkValues(NAME_FIELDS, { name: service });
      rules.set(service, parseRules(document));
    });
  if (problems.length > 0) throw refuse(problems);
  return { services, rules };
}

function parseDeclaredInstance(id: string, fields: unknown): ParsedRegistration {
  checkValues(NAME_FIELDS, { id });
  if (!isMap(fields)) throw new FieldError('id', `the fields of an instance under it, as in ${EXAMPLE}`);
  if (fields.permanent === false)
    throw new FieldError('permanent', 'true, because a file declares only permanent instances');
  if (fields.lane !== undefined)
    throw new FieldError('lane', 'none in a file: use service register --permanent --lane');
  const registration = parseRegistration({ ...fields, permanent: true });
  if (!hostAndPort(registration.put)) throw new FieldError('url', 'a value, or else address and port');
  return registration;
}
