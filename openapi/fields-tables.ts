/** Writes the fields and filters of `instance-schema.ts` into the reference. */
import { formatVariable, REGISTRATION_FIELDS } from '../packages/services/src/instance/instance-flags.ts';
import { INSTANCE_FILTERS, type InstanceField } from '../packages/services/src/instance/instance-schema.ts';

function formatRow([name, field]: [string, InstanceField], ...variable: string[]): string {
  const names = [name, `--${field.flag ?? name}`, ...variable].map((one) => `\`${one}\``);
  return `| ${[...names, field.help, field.expected].join(' | ')} |\n`;
}

/** Replaces the rows of the document's two tables. */
export function withFieldTables(document: string): string {
  const fields = Object.entries(REGISTRATION_FIELDS).map((entry) =>
    formatRow(entry, formatVariable(...entry)),
  );
  const filters = Object.entries(INSTANCE_FILTERS).map((entry) => formatRow(entry));
  return document.replace(
    /^(\| (field|filter) \|.*\n\|-.*\n)(?:\|.*\n)*/gm,
    (_, head, kind) => head + (kind === 'field' ? fields : filters).join(''),
  );
}
