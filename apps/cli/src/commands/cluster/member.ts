import { bool, string, strings } from '../../flags/flag.ts';
import { FORMATS } from '../../flags/globals.ts';
import { parseMemberId } from '../../flags/numbers.ts';
import { type VerbCall, verb } from '../../parser/command.ts';
import {
  type MemberListResult,
  memberAddView,
  memberListView,
  membersView,
  padId,
} from '../../print/cluster-views.ts';
import { badArgs, CommandFailure, onlyArg } from '../../process/failure.ts';

export const MEMBER_VERBS = [
  verb({
    name: 'add',
    summary: 'Adds a member into the cluster',
    usage: 'MEMBER_NAME',
    flags: {
      learner: bool('indicates if the new member is raft learner'),
      'peer-urls': strings('comma separated peer URLs for the new member'),
    },
    async run(call) {
      const [name] = call.args;
      if (name === undefined) throw badArgs('member name not provided');
      if (call.args.length > 1) throw badArgs('too many arguments');
      const peerUrls = parsePeerUrls(call.flags['peer-urls']);
      const request = { peerUrls, ...(call.flags.learner && { isLearner: true }) };
      return memberAddView(await call.send((api, options) => api.memberAdd(request, options)), name);
    },
  }),
  verb({
    name: 'list',
    summary: 'Lists all members in the cluster',
    flags: {
      // Serializable, as in etcdctl 3.4, so that it works while an added but unstarted member breaks the quorum.
      consistency: string('Linearizable(l) or Serializable(s)', 's', { choices: ['l', 's'] }),
    },
    formats: FORMATS,
    async run(call) {
      const { consistency } = call.flags;
      if (consistency !== 'l' && consistency !== 's') {
        throw badArgs(`unknown consistency flag ${JSON.stringify(consistency)}, expected l or s`);
      }
      const request = { linearizable: consistency === 'l' };
      return memberListView(await call.send((api, options) => api.memberList(request, options)));
    },
  }),
  verb({
    name: 'promote',
    summary: 'Promotes a non-voting member in the cluster',
    usage: 'MEMBER_ID',
    run: (call) =>
      change(call, 'promoted in', 'MemberPromoteResponse', (id) =>
        call.send((api, options) => api.memberPromote({ id }, options)),
      ),
  }),
  verb({
    name: 'remove',
    summary: 'Removes a member from the cluster',
    usage: 'MEMBER_ID',
    run: (call) =>
      change(call, 'removed from', 'MemberRemoveResponse', (id) =>
        call.send((api, options) => api.memberRemove({ id }, options)),
      ),
  }),
  verb({
    name: 'update',
    summary: 'Updates a member in the cluster',
    usage: 'MEMBER_ID',
    flags: {
      'peer-urls': strings('comma separated peer URLs for the updated member'),
    },
    run: (call) =>
      change(call, 'updated in', 'MemberUpdateResponse', (id) => {
        const peerUrls = parsePeerUrls(call.flags['peer-urls']);
        return call.send((api, options) => api.memberUpdate({ id, peerUrls }, options));
      }),
  }),
];

async function change(
  call: Pick<VerbCall, 'args' | 'printer'>,
  done: string,
  message: string,
  act: (id: bigint) => Promise<MemberListResult>,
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
      throw new CommandFailure(`URL scheme must be http, https, unix, or unixs: ${url}`);
    }
  }
  return urls;
}
