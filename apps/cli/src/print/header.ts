import type { ResponseHeader, WithHeader } from '@muster/kv';
import { type GoValue, omitEmpty } from './go-text.ts';
import type { MessageView, PrintView } from './printer.ts';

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

/** A response as a message of etcd's protocol, without its empty fields. */
export function responseMessage(
  name: string,
  header: ResponseHeader,
  fields: { readonly [name: string]: GoValue | undefined } = {},
): MessageView {
  return { name, fields: omitEmpty({ header: headerJson(header), ...fields }) };
}

/** The result of a call whose response has only a header. */
export function doneView(text: string, name: string, { header }: WithHeader<unknown>): PrintView {
  return {
    simple: () => [text],
    fields: () => [headerFields(header)],
    message: () => responseMessage(name, header),
  };
}
