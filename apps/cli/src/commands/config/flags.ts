/** The flags of the commands for configurations. The definitions offer them, and the code takes its types from them. */
import { CONFIG_FORMATS } from '@muster/contract';
import { NAME_FIELDS } from '@muster/services';
import { createFieldFlags } from '../../flags/field-flags.ts';
import { bool, type Flag, filePath, int, string, strings } from '../../flags/flag.ts';
import { LANE_FIELD } from '../../flags/lane.ts';

/** It is `undefined` unless it is given, because `--secret=false` makes a deleted secret public. */
const secrecy = (help: string): Flag<boolean | undefined> => ({ ...bool(help), fallback: undefined });

export const LAYER_FLAGS = createFieldFlags({
  namespace: { ...NAME_FIELDS.namespace, help: 'The namespace of the layer. The default is "default".' },
  lane: { ...LANE_FIELD, help: "Uses this lane's layer, which lies over that of the namespace." },
});

export const CHANGE_FLAGS = {
  ...LAYER_FLAGS,
  by: string('For whom the login acts (default without a login: the local user)', '', {
    placeholder: 'NAME',
  }),
  note: string('Reason for the change, shown in the history'),
  now: bool('skip the trial, as for a kill switch; readers can still refuse'),
  force: bool("overrule the readers' refusals"),
  'dry-run': bool('change nothing, show what each namespace would get, and ask the running readers'),
};

export const TRIAL_FLAGS = {
  ...CHANGE_FLAGS,
  steps: strings(
    "The rising shares of each service's instances that try the change, in per cent (default: one small step)",
  ),
  every: string('How long a step lasts (default: 10s)', '', { placeholder: 'DURATION' }),
  'min-calls': {
    ...int('Promote the change only if its trial has seen this many calls'),
    fallback: undefined,
  } as Flag<number | undefined>,
};

const CONDITION_FLAGS = {
  'if-version': {
    ...int('Fail unless the layer is at this version, or with 0 does not exist'),
    fallback: undefined,
  } as Flag<number | undefined>,
};

export const ROLLBACK_FLAGS = { ...CHANGE_FLAGS, ...CONDITION_FLAGS };

const EDIT_FLAGS = { ...TRIAL_FLAGS, ...CONDITION_FLAGS };

export const DELETE_FLAGS = {
  ...EDIT_FLAGS,
  purge: bool("also drop the layer's history, which frees its room and cannot be rolled back"),
};

export const SET_FLAGS = {
  ...EDIT_FLAGS,
  file: filePath('The file that has the text, in the format of its extension'),
  format: string('The format of the text (default: that of --file, or else json)', '', {
    choices: Object.keys(CONFIG_FORMATS),
  }),
  secret: secrecy('let only its services and admins read the values, in all layers'),
};

export const PATCH_FLAGS = { ...EDIT_FLAGS, remove: strings('The paths of fields to remove from the layer') };

export const APPLY_FLAGS = {
  ...TRIAL_FLAGS,
  secret: secrecy('make all configurations of the folder secrets'),
  owner: string(
    "The name by which the registry knows this folder (default: git's origin and the path, or else the host and the path)",
    '',
    { placeholder: 'NAME' },
  ),
  prune: bool('has no effect: a layer that this folder wrote is always deleted when its file has gone'),
  overwrite: bool('also replace layers that were edited by hand, or that another folder wrote'),
};

export const GET_FLAGS = {
  ...LAYER_FLAGS,
  source: bool("print this layer's text as it was written, and on standard error the layer of each value"),
};

export const DIFF_FLAGS = {
  ...LAYER_FLAGS,
  from: string('Compare the merged value of this namespace, or of NAMESPACE/LANE', '', {
    placeholder: 'NAMESPACE',
  }),
  to: string('Compare it with that of this one (default for either: --namespace)', '', {
    placeholder: 'NAMESPACE',
  }),
};

export const LIST_FLAGS = {
  ...LAYER_FLAGS,
  all: bool('list the layers of all namespaces and lanes'),
  deleted: bool('also list the deleted layers that have kept their history'),
};

export const STATUS_FLAGS = {
  ...LAYER_FLAGS,
  wait: bool('first follow the latest change to its end, and exit with the status that set would have'),
};
