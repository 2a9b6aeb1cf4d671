/** `muster.yaml` as it is written, and the mistakes that have been found in it. */
import { existsSync } from 'node:fs';
import { CommandFailure } from '@muster/cli/command-line';
import { readTextFile, TextMistake, UnreadableFile } from '@muster/files';
import { type Dialect, isNull, parseYaml, toPlainValue, type YamlDocument } from '@muster/files/yaml';
import { isMap } from '@muster/services';
import { SECTION_ADVICE } from './compose-advice.ts';
import { listFieldErrors, MISTAKES_MAX, suggest } from './mistakes.ts';

const SECTIONS = ['services', 'allowedOrigins', 'configs'];

/** A scalar stays a text, so that the version 1.10 does not become 1.1. But in `environment`, `NAME:` means something else than `NAME: ""`. */
const DIALECT: Dialect<string | null> = {
  resolve: (scalar) => (isNull(scalar) && !scalar.isItem ? null : scalar.text),
};

export class ApplicationFile {
  /** The fields of each service, as they are written. */
  readonly services: Readonly<Record<string, unknown>>;
  /** The sections of these names, as they are written. */
  readonly allowedOrigins: unknown;
  readonly configs: unknown;
  readonly #path: string;
  readonly #document: YamlDocument<unknown>;
  readonly #mistakes: string[] = [];

  /** Throws a `CommandFailure` if the file is missing, or is no YAML. */
  constructor(path: string) {
    this.#path = path;
    this.#document = this.#parse();

    const sections = toPlainValue(this.#document.root);
    const { services, allowedOrigins, configs, ...others } = isMap(sections) ? sections : {};
    this.allowedOrigins = allowedOrigins;
    this.configs = configs;
    this.services = isMap(services) ? services : {};

    for (const [word, value] of Object.entries(others)) {
      if (!word.startsWith('x-'))
        this.#note([word], `there is no such section: ${this.#advise(word, value)}`);
    }
    if (Object.keys(this.services).length === 0)
      this.#note(['services'], 'expected a name and a command for each service');
  }

  /** Returns the `wanted` keys in the order of the file, or else all keys. An unknown key is a mistake. */
  selectKeys(wanted: readonly string[]): string[] {
    const all = Object.keys(this.services);
    if (wanted.length === 0 || all.length === 0) return all;

    const chosen = new Set(wanted);
    for (const key of wanted.filter((key) => !Object.hasOwn(this.services, key)))
      this.#mistakes.push(`${this.#path} has no service ${key}: ${suggest(key, all)}`);
    return all.filter((key) => chosen.has(key));
  }

  /** Calls `read`, and notes each `FieldError` that it throws as a mistake in a field under `path`. */
  noteMistakeAt(path: readonly string[], read: () => void): void {
    try {
      read();
    } catch (error) {
      for (const { field, message } of listFieldErrors(error))
        this.#note([...path, ...field.split('.').filter(Boolean)], message.slice(`${field}: `.length));
    }
  }

  throwMistakes(): void {
    if (this.#mistakes.length > 0) throw new CommandFailure(this.#mistakes.join('\n'), 2);
  }

  /** Puts the file, the line and the path before a text. */
  describe(path: readonly string[], text: string): string {
    return this.#format(this.#document.describeAt(path, `${path.join('.')}: ${text}`));
  }

  #parse(): YamlDocument<unknown> {
    if (!existsSync(this.#path))
      throw new CommandFailure(`cannot read ${this.#path}: \`musterd help up\` shows such a file`, 2);

    try {
      return parseYaml(readTextFile(this.#path), DIALECT);
    } catch (error) {
      if (error instanceof UnreadableFile) throw new CommandFailure(error.message, 2);
      throw error instanceof TextMistake ? new CommandFailure(this.#format(error), 2) : error;
    }
  }

  /** A line of a Procfile is YAML too. */
  #advise(word: string, value: unknown): string {
    const isCommand = typeof value === 'string' && Object.keys(this.services).length === 0;
    if (SECTION_ADVICE.has(word)) return SECTION_ADVICE.get(word) as string;
    return isCommand ? `write services: { ${word}: { command: ... } }` : suggest(word, SECTIONS);
  }

  #note(path: readonly string[], text: string): void {
    this.#mistakes.push(this.describe(path, text));
    if (this.#mistakes.length < MISTAKES_MAX) return;

    this.#mistakes.push(`${this.#path} may have more mistakes than these`);
    this.throwMistakes();
  }

  #format({ line, problem }: TextMistake): string {
    return `${this.#path}:${line}: ${problem}`;
  }
}
