import { useEffect, useState } from 'react';
import { Icon } from '../../parts/icon';

const SHOWN_MS = 1500;

export function CopyButton({ label, text }: { label: string; text(): string }) {
  const [result, setResult] = useState('');
  useEffect(() => {
    const timer = setTimeout(() => setResult(''), result ? SHOWN_MS : 0);
    return () => clearTimeout(timer);
  }, [result]);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text());
      setResult('Copied');
    } catch {
      setResult('The browser refused');
    }
  };
  return (
    <button type="button" className="button quiet" aria-label={label} onClick={copy}>
      <Icon name={result === 'Copied' ? 'check' : 'copy'} size={14} />
      <span role="status">{result || 'Copy'}</span>
    </button>
  );
}
