import { DEFAULT_NAMESPACE, type InstanceFilter } from '@muster/contract';
import { INSTANCE_FILTERS, NAME_FIELDS, readVariables } from '@muster/services';
import type { RegistryClient } from '../../client/registry.ts';
import { readFieldFlags } from '../../flags/field-flags.ts';
import { LANE_FIELD, resolveLane } from '../../flags/lane.ts';
import type { VerbCall } from '../../parser/command.ts';

/** Returns the namespace that the flag or else the variable names. */
export function readNamespace({ flags, io }: VerbCall): string {
  const fields = { namespace: NAME_FIELDS.namespace };
  const given = readFieldFlags(fields, flags);
  return (given.namespace ?? readVariables(fields, io.env, given).namespace ?? DEFAULT_NAMESPACE) as string;
}

export const openRegistry = (call: VerbCall): Promise<RegistryClient> =>
  call.connectRegistry(readNamespace(call));

/** Returns the lane that the flag or else the variable names, for a command that takes `--lane`. */
export function readLane(call: VerbCall): string | undefined {
  const fields = { lane: LANE_FIELD };
  const given = readFieldFlags(fields, call.flags);
  const { lane } = { ...readVariables(fields, call.io.env, given), ...given };
  return resolveLane(lane as string | undefined);
}

export const describeNamespace = (call: VerbCall, lane?: string): string =>
  `${lane ? `lane ${lane} of ` : ''}namespace ${readNamespace(call)}`;

export const readFilter = (call: VerbCall): InstanceFilter => readFieldFlags(INSTANCE_FILTERS, call.flags);
