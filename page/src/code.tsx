/** Sets the commands that the hub puts in backticks as code. */
export const WithCode = ({text}: {text: string}) => <>{text.split('`').map((part, i) => (i % 2 ? <code>{part}</code> : part))}</>;
