/**
 * `npm run bench -- [--only section[,section]] [--quick]`
 *
 * Measures the sections of `docs/benchmarks.md` in turn, and writes each into the page and the README as soon as it is measured. It needs
 * an idle machine. `--quick` only shows that everything runs, and writes nothing.
 * A section that fails keeps its figures, and the command goes on and exits with 1.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { atExit } from '../../support/at-exit.ts';
import { findPrograms } from './bundled.ts';
import { findTables, PAGE, replaceSetup, replaceTables } from './page.ts';
import { updateReadme } from './readme.ts';
import { type Command, chooseSections, type Section } from './sections.ts';
import { describeSetup } from './setup.ts';

const { values: flags } = parseArgs({
  options: { only: { type: 'string' }, quick: { type: 'boolean' } },
});

/** Each benchmark has a process of its own, so none inherits another's heap or compiled code. */
async function runCommand({ args, quick = ['--quick'] }: Command, programs: string): Promise<string[]> {
  const child = spawn(process.execPath, flags.quick ? [...args, ...quick] : args, {
    cwd: import.meta.dirname,
    env: { ...process.env, PROGRAMS_UNDER_TEST: programs },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const forget = atExit(() => child.kill());
  const [output, [code, signal]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  forget();

  console.log(output);
  if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code ?? signal}`);
  return findTables(output);
}

async function measureSection(section: Section, programs: string, setup: string): Promise<void> {
  const tables: string[] = [];
  for (const command of section.commands) tables.push(...(await runCommand(command, programs)));

  // A quick run comes this far, so it also shows that the tables fit the page.
  const page = replaceTables(readFileSync(PAGE, 'utf8'), section.heading, tables);
  if (flags.quick) return;
  writeFileSync(PAGE, replaceSetup(page, setup));
  updateReadme();
}

const sections = chooseSections(flags.only?.split(','));
const programs = await findPrograms();
const setup = describeSetup();
console.log(setup);
if (flags.only && !flags.quick && !readFileSync(PAGE, 'utf8').includes(setup))
  console.log('The other sections come from another machine or other versions, so measure them too.');

const outcomes: string[] = [];
for (const section of sections) {
  console.log(`\n## ${section.heading}\n`);
  const startMs = performance.now();
  let failure = '';
  try {
    await measureSection(section, programs, setup);
  } catch (error) {
    failure = `, and failed: ${(error as Error).message}`;
    process.exitCode = 1;
  }

  const seconds = Math.round((performance.now() - startMs) / 1000);
  outcomes.push(`${section.name} took ${seconds} s${failure}`);
  console.log(outcomes.at(-1));
}
if (outcomes.length > 1) console.log(`\n${outcomes.join('\n')}`);
