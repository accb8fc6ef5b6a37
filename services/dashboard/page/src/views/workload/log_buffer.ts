// The latest lines of a container's log, as text that is safe to show. Memory is bounded whatever the container writes.
import { safe, withoutColours } from '../../core/format';

export const MAX_LINES = 5000;
export const MAX_LINE_LENGTH = 2000;
export const MAX_CHARACTERS = 2_000_000;

export interface LogLine {
  id: number;
  time: string;
  text: string;
  /** The number of characters that were left out at its end. */
  cut: number;
}

export class LogBuffer {
  lines: LogLine[] = [];
  /** Older lines were dropped. */
  dropped = false;
  private decoder = new TextDecoder();
  private rest = '';
  private restCut = 0;
  private characters = 0;
  private nextId = 0;
  /** The newest time, in a form that compares as text, and the number of lines from the first that has it. */
  private newest = '';
  private sinceNewest = 0;
  /** After a restart of the stream: how many of those lines are still to be skipped. */
  private repeats = 0;

  /** Prepares for a new stream. Returns the time from which it must start; lines that it repeats are skipped. */
  resume(): string | undefined {
    this.decoder = new TextDecoder();
    this.rest = '';
    this.restCut = 0;
    this.repeats = this.sinceNewest;
    return this.newest ? `${this.newest.slice(0, 19)}Z` : undefined;
  }

  /** Adds a piece of a stream whose lines start with their time. */
  add(bytes: Uint8Array): void {
    const pieces = this.decoder.decode(bytes, { stream: true }).split('\n');
    pieces.forEach((piece, index) => {
      const room = Math.max(MAX_LINE_LENGTH + 40 - this.rest.length, 0);
      this.rest += piece.slice(0, room);
      this.restCut += Math.max(piece.length - room, 0);
      if (index < pieces.length - 1) this.endLine();
    });
    let old = 0;
    for (; this.lines.length - old > MAX_LINES || this.characters > MAX_CHARACTERS; old++) {
      this.characters -= this.lines[old]?.text.length ?? 0;
    }
    this.lines.splice(0, old);
    this.dropped ||= old > 0;
  }

  /** Adds the unfinished last line of a stream that has ended. */
  finish(): void {
    if (this.rest) this.endLine();
  }

  // Lines of stdout and stderr can be slightly out of order, so repeats are counted from the newest one.
  private isRepeat(time: string): boolean {
    if (this.repeats && time <= this.newest) {
      if (time === this.newest || this.repeats < this.sinceNewest) this.repeats--;
      return true;
    }
    this.repeats = 0;
    this.sinceNewest = time > this.newest ? 1 : this.sinceNewest + 1;
    if (time > this.newest) this.newest = time;
    return false;
  }

  private endLine(): void {
    const [line, cut] = [this.rest, this.restCut];
    this.rest = '';
    this.restCut = 0;
    const stamp = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?Z /.exec(line);
    const time = stamp ? `${stamp[1]}.${(stamp[2] ?? '').padEnd(9, '0')}Z` : '';
    if (time && this.isRepeat(time)) return;
    const whole = withoutColours(safe(line.slice(stamp?.[0]?.length ?? 0).replace(/\r$/, '')));
    // A slice would keep the entire piece of the stream in memory.
    const text = structuredClone(whole.slice(0, MAX_LINE_LENGTH));
    this.lines.push({ id: this.nextId++, time, text, cut: cut + whole.length - text.length });
    this.characters += text.length;
  }
}
