import { formatHelp, type HelpRow } from '@muster/process/help';
import type { Flag, Flags } from '../flags/flag.ts';
import { type CommandGroup, type Definition, formatUsage, isGroup } from './tree.ts';

/** Returns the help of a command. `call` is the words by which it is called, such as `musterd ctl lease grant`. */
export function describeCommand(
  call: string,
  command: Definition | CommandGroup<Definition>,
  globals: Flags = {},
): string {
  const { summary, description, examples } = command;
  const flags = Object.entries({ ...command.flags, ...globals });
  return formatHelp({
    usage: formatUsage(call, command),
    paragraphs: [`${summary}.`, ...(description?.split('\n\n') ?? [])],
    examples,
    rows: [...listCommands(command), ...flags.map(([name, flag]) => describeFlag(name, flag))],
  });
}

/** Lists a group's commands. A group inside it is shown as its own commands. */
function listCommands(command: Definition | CommandGroup<Definition>): HelpRow[] {
  if (!isGroup(command)) return [];
  return command.children.flatMap((child) => {
    const { name, summary, section = 'Commands' } = child;
    if (!isGroup(child)) return { section, label: name, text: summary };
    return listCommands(child).map(({ label, text }) => ({ section, label: `${name} ${label}`, text }));
  });
}

function describeFlag(name: string, flag: Flag): HelpRow {
  const { section = 'Flags', short, choices, help } = flag;
  const label = `${short ? `-${short}, ` : ''}--${name} ${nameValue(name, flag)}`.trimEnd();
  const fallback = flag.kind === 'duration' ? (flag.fallback as { text: string }).text : flag.fallback;
  const notes = [
    ...(choices && !help.includes(choices[0] as string) ? [choices.join(', ')] : []),
    ...(String(fallback || '') ? [`default: ${fallback}`] : []),
  ];
  return { section, label, text: notes.length > 0 ? `${help} (${notes.join('; ')})` : help };
}

/** Returns the word that stands for a flag's value. For a text, that is the last word of the flag's name. */
function nameValue(name: string, { kind, file, placeholder }: Flag): string {
  if (kind === 'bool') return '';
  if (kind === 'int') return placeholder ?? 'N';
  if (kind === 'duration') return 'DURATION';
  return placeholder ?? (file ? 'FILE' : name.replace(/.*-/, '').toUpperCase());
}
