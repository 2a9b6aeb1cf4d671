/** The keys that the servers keep for themselves, and that are not copied to another cluster. */
import { toSpan } from '@muster/base';

/**
 * The events lie outside the registry's prefix, so that users who may change services cannot change the record of their
 * changes.
 */
export const EVENTS_PREFIX = '/muster-events/';
export const EVENTS_SPAN = toSpan(EVENTS_PREFIX);

/** The gateways are the candidates of this election. Access to its keys permits queries about all callers, so they lie among the secrets. */
export const GATEWAYS_ELECTION = '/muster-secrets/gateways';
export const GATEWAYS_SPAN = toSpan(`${GATEWAYS_ELECTION}/`);
