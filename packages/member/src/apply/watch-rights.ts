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

/** What etcd writes as the reason of a watch that is not allowed: a gRPC status as text. */
export function watchReason(thrown: unknown): string {
  const { row, message } = KvError.from(thrown);
  return `rpc error: code = ${CODE_NAMES[row.grpc] ?? 'Unknown'} desc = ${message}`;
}

/** Why a watch may not go on as rights are now, or `undefined`. A new password does not end it: its token did begin it. */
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
