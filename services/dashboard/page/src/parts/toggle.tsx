import { useParam } from '../core/router';

interface ToggleProps {
  name: string;
  title?: string;
  quiet?: boolean;
  /** It can't be switched on. */
  disabled?: boolean;
  children: string;
}

/** A button that sets and removes the URL's parameter `name`. */
export function Toggle({ name, title, quiet, disabled, children }: ToggleProps) {
  const [value, set] = useParam(name);
  return (
    <button
      type="button"
      className={quiet ? 'button quiet' : 'button'}
      aria-pressed={Boolean(value)}
      title={title}
      disabled={disabled && !value}
      onClick={() => set(value ? undefined : 1)}
    >
      {children}
    </button>
  );
}
