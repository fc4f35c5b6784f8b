/** Stands in for an image server's disk. The signal SIGUSR2 fills it, and the next one frees it. */
export class Disk {
  readonly #files = new Map<string, Buffer>();
  #isFull = false;

  constructor() {
    process.on('SIGUSR2', () => {
      this.#isFull = !this.#isFull;
    });
  }

  read(path: string): Buffer | undefined {
    return this.#files.get(path);
  }

  /** Returns false if the disk is full. */
  tryWrite(path: string, content: Buffer): boolean {
    if (this.#isFull) return false;
    this.#files.set(path, content);
    return true;
  }
}
