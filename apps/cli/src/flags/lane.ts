import { FieldError, REGISTRATION_FIELDS } from '@muster/services';

const LABEL_MAX = 63;

export const LANE_FIELD = {
  ...REGISTRATION_FIELDS.lane,
  help: `${REGISTRATION_FIELDS.lane.help} auto takes the name of the Git branch.`,
};

/** Replaces `auto` by the name of the current Git branch, made a label of DNS. Throws a `FieldError` if there is none. */
export function resolveLane(lane: string | undefined): string | undefined {
  if (lane !== 'auto') return lane;
  // Every command loads this file, and few need these modules.
  const { spawnSync } = process.getBuiltinModule('node:child_process');
  const { createHash } = process.getBuiltinModule('node:crypto');
  const { stdout, stderr, error } = spawnSync('git', ['branch', '--show-current'], { encoding: 'utf8' });
  const branch = stdout?.trim();
  if (!branch) {
    const why = error ? 'git cannot be run' : stderr.split('\n', 1)[0] || 'HEAD is detached';
    throw new FieldError('lane', `a name, because auto finds no Git branch here (${why})`);
  }
  const label =
    branch
      .toLowerCase()
      .match(/[a-z\d]+/g)
      ?.join('-') ?? '';
  if (label !== '' && label.length <= LABEL_MAX && /^[!-~]+$/.test(branch)) return label;
  // The hash keeps branches apart that differ only in what is lost.
  const hash = createHash('sha256').update(branch).digest('hex').slice(0, 6);
  return `${label.slice(0, LABEL_MAX - 7)}-${hash}`.replace(/^-/, '');
}
