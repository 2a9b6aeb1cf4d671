import { parseMemberId } from '../../flags/numbers.ts';
import type { Call, Run } from '../../parser/command.ts';
import {
  type Members,
  memberAddView,
  memberListView,
  membersView,
  padId,
} from '../../print/cluster-views.ts';
import { badArgs, Failure, onlyArg } from '../../process/failure.ts';
import type { MEMBER_ADD_FLAGS, MEMBER_LIST_FLAGS, MEMBER_UPDATE_FLAGS } from './definitions.ts';

export const memberAdd: Run<typeof MEMBER_ADD_FLAGS> = async (call) => {
  const [name] = call.args;
  if (name === undefined) throw badArgs('member name not provided');
  if (call.args.length > 1) throw badArgs('too many arguments');
  const peerUrls = parsePeerUrls(call.flags['peer-urls']);
  const request = { peerUrls, ...(call.flags.learner && { isLearner: true }) };
  await call.printer.print(
    memberAddView(await call.send((api, options) => api.memberAdd(request, options)), name),
  );
};

export const memberList: Run<typeof MEMBER_LIST_FLAGS> = async (call) => {
  const { consistency } = call.flags;
  if (consistency !== 'l' && consistency !== 's') {
    throw badArgs(`unknown consistency flag ${JSON.stringify(consistency)}, expected l or s`);
  }
  const request = { linearizable: consistency === 'l' };
  await call.printer.print(
    memberListView(await call.send((api, options) => api.memberList(request, options))),
  );
};

export const memberRemove: Run = (call) =>
  change(call, 'removed from', 'MemberRemoveResponse', (id) =>
    call.send((api, options) => api.memberRemove({ id }, options)),
  );

export const memberPromote: Run = (call) =>
  change(call, 'promoted in', 'MemberPromoteResponse', (id) =>
    call.send((api, options) => api.memberPromote({ id }, options)),
  );

export const memberUpdate: Run<typeof MEMBER_UPDATE_FLAGS> = (call) =>
  change(call, 'updated in', 'MemberUpdateResponse', (id) => {
    const peerUrls = parsePeerUrls(call.flags['peer-urls']);
    return call.send((api, options) => api.memberUpdate({ id, peerUrls }, options));
  });

async function change(
  call: Pick<Call, 'args' | 'printer'>,
  done: string,
  message: string,
  act: (id: bigint) => Promise<Members>,
): Promise<void> {
  const text = onlyArg(call.args, 'member ID is not provided');
  const id = parseMemberId(text);
  const result = await act(id);
  const line = `Member ${padId(id)} ${done} cluster ${padId(result.header.clusterId)}\n`;
  await call.printer.print(membersView(line, message, result));
}

/** Checks only the scheme, with the message of etcd's client. The server validates the rest. */
function parsePeerUrls(urls: readonly string[]): readonly string[] {
  if (urls.length === 0) throw badArgs('member peer urls not provided');
  for (const url of urls) {
    if (!/^(https?|unixs?):\/\//.test(url)) {
      throw new Failure(`URL scheme must be http, https, unix, or unixs: ${url}`);
    }
  }
  return urls;
}
