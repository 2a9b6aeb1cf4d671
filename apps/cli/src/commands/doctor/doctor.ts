import { printable } from '@muster/base';
import type { RunVerb } from '../../parser/command.ts';
import type { PrintView } from '../../print/printer.ts';
import { badArgs, CommandFailure, Exit } from '../../process/failure.ts';
import { checkAccess } from './access.ts';
import { checkCertificates } from './certificates.ts';
import {
  checkAlarms,
  checkBackups,
  checkCompaction,
  checkDisks,
  checkMembers,
  checkPeerPorts,
  checkUsers,
  formatBuild,
  readBuild,
} from './cluster.ts';
import { checkConfigs } from './configs.ts';
import type { DOCTOR_FLAGS } from './flags.ts';
import { checkInstances } from './instances.ts';
import { type DoctorCheck, lacksMajority, type Remark, type Survey, surveyCluster } from './survey.ts';

const CHECKS: Readonly<Record<string, DoctorCheck>> = {
  members: checkMembers,
  alarms: checkAlarms,
  certificates: checkCertificates,
  'peer-ports': checkPeerPorts,
  users: async (survey) => [...(await checkUsers(survey)), ...(await checkAccess(survey))],
  compaction: checkCompaction,
  backups: checkBackups,
  disks: checkDisks,
  instances: checkInstances,
  configs: checkConfigs,
};
const PRODUCTION_CHECKS = ['peer-ports', 'users', 'compaction', 'backups'];
/** These checks and their remedies need a majority. */
const MAJORITY_CHECKS = ['users', 'instances', 'configs'];

type Result = { readonly check: string; readonly remarks: readonly Remark[] };

export const runDoctor: RunVerb<typeof DOCTOR_FLAGS> = async (call) => {
  if (call.args.length > 0) throw badArgs('doctor takes no arguments: name the cluster with --endpoints');
  const survey = await surveyCluster(call);
  const results = await Promise.all(
    Object.entries(CHECKS).map(async ([check, run]): Promise<Result> => {
      const reason = explainOmission(survey, check);
      const remarks = reason ? [{ reason }] : await run(survey);
      return {
        check,
        remarks: [...new Map(remarks.map((remark) => [JSON.stringify(remark), remark])).values()],
      };
    }),
  );
  call.signal.throwIfAborted();
  await call.printer.print(buildReport(survey, results));
  const isFound = results.some(({ remarks }) => remarks.some((remark) => 'problem' in remark));
  const isAnyUp = survey.endpoints.some(
    ({ status, metrics, probe }) =>
      status || metrics || probe.chain.length > 0 || probe.outcome === 'refused',
  );
  if (isFound && isAnyUp) throw new CommandFailure('', Exit.ERROR);
  if (survey.failure) throw new CommandFailure(`the cluster could not be examined: ${survey.failure}`);
};

function explainOmission(survey: Survey, check: string): string | undefined {
  if (survey.call.flags.development && PRODUCTION_CHECKS.includes(check))
    return 'A registry for development does without.';
  if (lacksMajority(survey) && MAJORITY_CHECKS.includes(check))
    return 'This needs a majority of the members.';
  return undefined;
}

function buildReport({ members }: Survey, results: readonly Result[]): PrintView {
  const versions = members.flatMap(readBuild);
  const all = results.flatMap(({ check, remarks }) => remarks.map((remark) => ({ check, ...remark })));
  const problems = all.filter((remark) => 'problem' in remark);
  const urgent = problems.filter((remark) => 'isUrgent' in remark);
  const others = problems.filter((remark) => !('isUrgent' in remark));
  const findings = [...urgent, ...others].map(({ check, problem, remedy }) => ({ check, problem, remedy }));
  const skipped = all.filter((remark) => 'reason' in remark);
  const notes = all.filter((remark) => 'note' in remark);
  const passed = results
    .filter(({ remarks }) => remarks.every((remark) => 'note' in remark))
    .map(({ check }) => check);
  const formatLine = (state: string, check: string, text = '') =>
    `${`${state.padEnd(13)}${check.padEnd(14)}${printable(text)}`.trimEnd()}\n`;
  const formatFinding = ({ check, problem, remedy }: (typeof findings)[number]): string =>
    formatLine('FOUND', check, problem) + formatLine('', '  remedy:', remedy);
  return {
    json: () => ({ findings, skipped, notes, passed, versions }),
    simple: () => [
      ...urgent.map(formatFinding),
      ...versions.map((build) => formatLine('version', `${printable(build.member)} `, formatBuild(build))),
      ...passed.map((check) => formatLine('ok', check)),
      ...skipped.map(({ check, reason }) => formatLine('not checked', check, reason)),
      ...notes.map(({ check, note }) => formatLine('note', check, note)),
      ...others.map(formatFinding),
      `Findings: ${findings.length}. Checks passed: ${passed.length} of ${results.length}.\n`,
    ],
  };
}
