/**
 * Tells apart the processes that have a peer's key, such as the old and the new one of a rolling deployment. A node hears all of
 * them, but writes only to the one that it has met.
 */
export const INSTANCE_BYTES = 8;

export class Instances {
  private first: string | undefined;
  private hasHeardOther = false;
  private isReported = false;
  private readonly report: () => void;

  constructor(report: () => void) {
    this.report = report;
  }

  /** Notes the sender of a message, and returns true if it is not the one that was heard first. Older releases name no sender. */
  isNewcomer(name: Buffer): boolean {
    if (name.length !== INSTANCE_BYTES) return false;
    const instance = name.toString('hex');
    this.first ??= instance;
    if (instance !== this.first) {
      this.hasHeardOther = true;
      return true;
    }
    // After a mere restart, the first one is not heard again.
    if (this.hasHeardOther && !this.isReported) {
      this.isReported = true;
      this.report();
    }
    return false;
  }

  forget(): void {
    this.first = undefined;
    this.hasHeardOther = false;
    this.isReported = false;
  }
}
