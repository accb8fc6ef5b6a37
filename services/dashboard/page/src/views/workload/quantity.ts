// Quantities of the Kubernetes API, such as `250m` and `64Mi`.

const POWERS: Record<string, number> = { n: -3, u: -2, m: -1, '': 0, k: 1, K: 1, M: 2, G: 3, T: 4, P: 5, E: 6 };

/** Returns undefined for an invalid quantity. */
export function parseQuantity(text: string | undefined): number | undefined {
  const [, number, unit = '', binary] = /^([+-]?[\d.]+(?:[eE][+-]?\d+)?)([numkKMGTPE]?)(i?)$/.exec(text ?? '') ?? [];
  const value = Number(number) * (binary ? 1024 : 1000) ** (POWERS[unit] ?? 0);
  return Number.isFinite(value) ? value : undefined;
}

const rounded = (value: number) => String(Number(value.toFixed(value < 10 ? 1 : 0)));

export function formatCpu(cores: number): string {
  return cores < 0.9995 ? `${rounded(cores * 1000)}m` : `${rounded(cores)} CPU`;
}

export function formatMemory(bytes: number): string {
  return bytes < 2 ** 30 ? `${rounded(bytes / 2 ** 20)} MiB` : `${rounded(bytes / 2 ** 30)} GiB`;
}
