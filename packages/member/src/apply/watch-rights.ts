import { GrpcCode, KvError } from '@muster/contract';
import { type AuthStore, checkRead, type Origin } from '@muster/kv';
import type { MemberState } from '../state.ts';

const CODE_NAMES: Readonly<Record<number, string>> = {
  [GrpcCode.INVALID_ARGUMENT]: 'InvalidArgument',
  [GrpcCode.PERMISSION_DENIED]: 'PermissionDenied',
  [GrpcCode.UNAUTHENTICATED]: 'Unauthenticated',
  [GrpcCode.UNAVAILABLE]: 'Unavailable',
};

/** Cancels every watch whose user has lost the right to read its range, for example with a role. */
export function revokeWatches({ hub, machine }: MemberState): void {
  hub.revoke((holder, range) => reasonAgainstWatch(machine.auth, holder, range));
}

/** Formats an error as etcd does in the cancel reason of a forbidden watch: as the text of a gRPC status. */
export function watchReason(thrown: unknown): string {
  const { row, message } = KvError.from(thrown);
  return `rpc error: code = ${CODE_NAMES[row.grpc] ?? 'Unknown'} desc = ${message}`;
}

/** Returns the cancel reason if the current rights forbid the watch. A changed password does not end a watch. */
export function reasonAgainstWatch(
  auth: AuthStore,
  holder: Origin,
  range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
): string | undefined {
  const now = typeof holder === 'object' ? { ...holder, authRevision: auth.revision } : holder;
  try {
    checkRead(auth, now, range.key, range.rangeEnd);
    return undefined;
  } catch (error) {
    return watchReason(error);
  }
}
