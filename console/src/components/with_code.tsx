/** A text of the node, in which the parts between backticks are commands or paths. */

export function WithCode({ text }: { text: string }) {
  return <>{text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? <code class="in-text">{part}</code> : part))}</>;
}
