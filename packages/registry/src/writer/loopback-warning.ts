import { type InstancePut, isLocal, isLoopback } from '@muster/contract';
import type { CallOptions, EtcdApi } from '@muster/kv';

/** A registration is answered without the warning rather than late. */
const MEMBERS_TIMEOUT_MS = 500;

/**
 * Returns a warning if an instance has a loopback address although its caller or a member has a network address. That
 * is no reason to refuse it, because its callers may share its host. It never rejects.
 */
export async function loopbackWarning(
  api: EtcdApi,
  { url, address }: InstancePut,
  call: CallOptions,
): Promise<string | undefined> {
  const target = url ?? address;
  if (target === undefined || !isLoopback(target)) return undefined;
  const warning = `${target} is a loopback address, so callers on other hosts cannot reach it: listen on an address of the network, and register that`;
  if (call.source !== undefined && !isLocal(call.source)) return warning;
  try {
    const { members } = await api.memberList(
      { linearizable: false },
      { ...call, timeoutMs: MEMBERS_TIMEOUT_MS },
    );
    return members.some((member) => ![...member.peerUrls, ...member.clientUrls].every(isLocal))
      ? warning
      : undefined;
  } catch {
    return undefined;
  }
}
