/** Runs a job at most once at a time. Requests during a run are merged into one further run. */
export class Serial {
  private running = false;
  private wanted = false;
  private urgent = false;
  private notBefore = 0;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private stopped = false;

  /** `job` must not reject. `onBusy` reports whether a run is in progress or requested. */
  constructor(
    private readonly job: () => Promise<void>,
    private readonly onBusy: (busy: boolean) => void = () => {},
    private readonly minPauseMs = 30,
  ) {}

  /** Requests a run as soon as the current one has ended. */
  now(): void {
    this.urgent = true;
    this.soon();
  }

  /** Requests a run after a pause as long as the last run, which leaves a busy server half of its time. */
  soon(): void {
    if (this.stopped) return;
    this.wanted = true;
    this.onBusy(true);
    this.advance();
  }

  stop(): void {
    this.stopped = true;
    clearTimeout(this.timer);
    this.onBusy(false);
  }

  private advance(): void {
    if (this.running || this.stopped) return;
    clearTimeout(this.timer);
    const wait = this.urgent ? 0 : this.notBefore - performance.now();
    if (!this.wanted) this.onBusy(false);
    else if (wait > 0) this.timer = setTimeout(() => this.advance(), wait);
    else void this.run();
  }

  private async run(): Promise<void> {
    this.running = true;
    this.wanted = this.urgent = false;
    const began = performance.now();
    await this.job();
    const ended = performance.now();
    this.notBefore = ended + Math.max(Math.min(ended - began, 2000), this.minPauseMs);
    this.running = false;
    this.advance();
  }
}
