import { type InstancePut, isLocal, isLoopback } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';

/** A registration is answered without the warning rather than late. */
const MEMBERS_TIMEOUT_MS = 500;

/** The members' URLs seldom change, so they are not parsed for each registration. */
let lastChecked = { urls: '', areLocal: true };

function areLocal(urls: readonly string[]): boolean {
  const joined = urls.join(' ');
  if (joined !== lastChecked.urls) lastChecked = { urls: joined, areLocal: urls.every(isLocal) };
  return lastChecked.areLocal;
}

/**
 * Returns a warning if an instance has a loopback address although its caller or a member has a network address. That
 * is no reason to refuse it, because its callers may share its host. It never rejects.
 */
export async function loopbackWarning(
  api: EtcdApi,
  { url, address }: InstancePut,
  call: EtcdCallOptions,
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
    return areLocal(members.flatMap((member) => [...member.peerUrls, ...member.clientUrls]))
      ? undefined
      : warning;
  } catch {
    return undefined;
  }
}
