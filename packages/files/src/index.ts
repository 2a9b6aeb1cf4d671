export { describeRepeatedName, SourceText, TextMistake } from './source-text.ts';
export { readTextFile, UnreadableFile } from './text-file.ts';
