/** Shows an address or a path. A line may end after a dot or a slash in a name, but not inside an IP address or at a hyphen. */
export function Dotted({ text }: { readonly text: string }) {
  return text.split(/(?<=[./])(?=[a-z])/i).map((part, at) => (
    <span key={at} class="unbroken">
      {part}
    </span>
  ));
}
