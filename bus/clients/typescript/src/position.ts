import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Stores the last handled revision of a lane. Without a path it stores nothing. */
export class PositionFile {
  constructor(
    private readonly path: string | undefined,
    private readonly lane: string,
  ) {}

  /** An empty file means that the position is unknown, because a list was interrupted. */
  read(): number | 'missing' | 'unknown' {
    if (!this.path) return 'missing';
    let stored: { revision?: unknown; lane?: unknown } | undefined;
    try {
      const text = readFileSync(this.path, 'utf8');
      if (text === '') return 'unknown';
      stored = JSON.parse(text);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 'missing';
      if (!(error instanceof SyntaxError)) throw error;
    }
    if (!/^\d{1,16}$/.test(String(stored?.revision)))
      throw new Error(`${this.path} isn't a position file; delete it to start again`);
    if (stored?.lane && stored.lane !== this.lane) {
      throw new Error(`${this.path} has the position of ${stored.lane}, not of ${this.lane}; use a file for each feed`);
    }
    return Number(stored?.revision);
  }

  write(revision: number | 'unknown'): void {
    if (!this.path) return;
    mkdirSync(dirname(this.path), { recursive: true });
    writeFileSync(
      `${this.path}.new`,
      revision === 'unknown' ? '' : `${JSON.stringify({ revision, lane: this.lane })}\n`,
    );
    renameSync(`${this.path}.new`, this.path);
  }
}
