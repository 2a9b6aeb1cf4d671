/** The package has no types. This is what it returns for samples without a `# TYPE`. */
declare module 'parse-prometheus-text-format' {
  type Sample = { readonly value: string; readonly labels?: Readonly<Record<string, string>> };

  export default function parse(text: string): { readonly name: string; readonly metrics: Sample[] }[];
}
