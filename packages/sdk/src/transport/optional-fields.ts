/** Leaves out of a request what an older server does not offer. docs/operating/upgrading.md has the promise. */
import { INSTANCE_FIELD_NAMES, type Problem } from '@muster/contract';
import { MusterError } from '../core/errors.ts';
import type { Logger } from '../core/events.ts';
import type { CallSpec } from './rest-client.ts';
import { CONSOLE } from './slow-call-warnings.ts';

/**
 * Says what happens to a member of the body, or a parameter of the query, that the server does not know. An `optional` field is left
 * out with a warning. An `implied` field, for which the user has not asked, is left out silently. An `essential` field fails the call.
 * A name that is not listed may be misspelt, so the server's refusal stands.
 */
export type FieldNeeds = Readonly<Record<string, 'essential' | 'optional' | 'implied'>>;

/** Without its lane, a developer's instance would get everybody's calls. Without `permanent`, an instance would expire. */
export const listInstanceNeeds = (): FieldNeeds => ({
  ...Object.fromEntries(INSTANCE_FIELD_NAMES.map((name) => [name, 'optional'])),
  healthReason: 'implied',
  lane: 'essential',
  permanent: 'essential',
});

/** The fields that each client has warned of. */
const warned = /* @__PURE__ */ new WeakMap<object, Set<string>>();

type Sender = { readonly restClient: object; readonly warnings?: Logger | undefined };

/** Returns the `amend` of a call. Nothing is remembered about a server, so a server gets all fields again once it is upgraded. */
export function omitUnknownFields(needs: FieldNeeds, { restClient, warnings = CONSOLE }: Sender) {
  return (spec: CallSpec, refusal: MusterError): CallSpec | undefined => {
    const violation = getViolation(refusal);
    const name = violation?.code === 'UNKNOWN_FIELD' ? violation.pointer.slice(1) : '';
    const amended = Object.hasOwn(needs, name) ? omitField(spec, name) : undefined;
    if (!amended || needs[name] === 'implied') return amended;
    if (needs[name] === 'essential') throw createUpgradeError(refusal, name);
    const names = warned.get(restClient) ?? new Set();
    if (!names.has(name))
      warnings.warn(`Muster: ${describeLack(refusal, name)}. It is left out: upgrade the registry to use it`);
    warned.set(restClient, names.add(name));
    return amended;
  };
}

/** Throws the error. If the server does not know the request's path, the error says why. */
export function explainUnknownPath(error: unknown): never {
  if (!(error instanceof MusterError) || getViolation(error)?.code !== 'UNKNOWN_PATH') throw error;
  const path = (error.problem as Problem).instance ?? 'this path';
  throw createUpgradeError(error, path, ', or correct the path if it is your own');
}

const getViolation = ({ problem }: MusterError) => (problem as Problem | undefined)?.errors?.[0];

const describeLack = ({ endpoint }: MusterError, what: string) =>
  `the registry at ${endpoint} is older than this client, and does not offer ${what}`;

function createUpgradeError(refusal: MusterError, what: string, more = ''): MusterError {
  const detail = `${describeLack(refusal, what)}: upgrade the registry${more}`;
  return MusterError.fromProblem({ ...refusal.problem, detail }, refusal.status, refusal.endpoint);
}

/** Returns `undefined` if the request does not have the field. */
function omitField(spec: CallSpec, name: string): CallSpec | undefined {
  const { [name]: value, ...rest } = typeof spec.body === 'string' ? JSON.parse(spec.body) : {};
  if (value !== undefined) return { ...spec, body: JSON.stringify(rest) };
  const [path, query = ''] = spec.path.split('?');
  const parameters = query.split('&');
  const kept = parameters.filter((parameter) => !parameter.startsWith(`${name}=`));
  return kept.length < parameters.length ? { ...spec, path: `${path}?${kept.join('&')}` } : undefined;
}
