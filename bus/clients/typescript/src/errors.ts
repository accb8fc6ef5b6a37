/** A failure that the cluster reported, or that the library found in its place. */
export class KubusError extends Error {
  override name = 'KubusError';

  /** @param reason That of a Kubernetes Status: "NotFound", "AlreadyExists", "Conflict", "Invalid", "Forbidden", "Timeout"… */
  constructor(
    readonly reason: string,
    message: string,
  ) {
    super(message);
  }
}

export const reasonOf = (error: unknown): string => (error instanceof KubusError ? error.reason : '');

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
