import type { ResponseHeader } from '@muster/kv';
import { type GoValue, omitEmpty } from './go-text.ts';

export function headerFields(header: ResponseHeader): string {
  return (
    `"ClusterID" : ${header.clusterId}\n"MemberID" : ${header.memberId}\n` +
    `"Revision" : ${header.revision ?? 0}\n"RaftTerm" : ${header.raftTerm}\n`
  );
}

/** Returns the header's non-zero fields under their protobuf names. */
export function headerMembers(header: ResponseHeader): { [name: string]: GoValue } {
  return omitEmpty({
    cluster_id: header.clusterId,
    member_id: header.memberId,
    revision: header.revision,
    raft_term: header.raftTerm,
  });
}

/** Returns `undefined` if all fields are zero, which means that the server sent no header. */
export function headerJson(header: ResponseHeader): { [name: string]: GoValue } | undefined {
  const members = headerMembers(header);
  return Object.keys(members).length === 0 ? undefined : members;
}
