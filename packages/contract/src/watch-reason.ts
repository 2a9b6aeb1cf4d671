import { ERRORS, GrpcCode, KvError } from './errors.ts';

const CODE_NAMES: Readonly<Record<number, string>> = {
  [GrpcCode.INVALID_ARGUMENT]: 'InvalidArgument',
  [GrpcCode.PERMISSION_DENIED]: 'PermissionDenied',
  [GrpcCode.UNAUTHENTICATED]: 'Unauthenticated',
};

/**
 * Formats an error as etcd does in the cancel reason of a forbidden watch: as the text of a gRPC status. An error that
 * another member might not have keeps its plain text, by which the handlers recognise it.
 */
export function watchReason(thrown: unknown): string {
  const { code, row, message } = KvError.from(thrown);
  // There was no room to wait for the newest permissions. The plain text would mean a limit on watches, which is final.
  if (code === 'TOO_MANY_REQUESTS') return ERRORS.UNAVAILABLE.text;
  if (row.retryable && row.grpc !== GrpcCode.INVALID_ARGUMENT) return message;
  return `rpc error: code = ${CODE_NAMES[row.grpc] ?? 'Unknown'} desc = ${message}`;
}
