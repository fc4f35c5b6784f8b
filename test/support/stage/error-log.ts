import { format } from 'node:util';
import { onTestFinished, vi } from 'vitest';

/** Collects the lines of `console.error` until the test ends, instead of printing them. */
export function captureErrorLog(): string[] {
  const lines: string[] = [];
  const spy = vi.spyOn(console, 'error').mockImplementation((...parts: unknown[]) => {
    lines.push(format(...parts));
  });
  onTestFinished(() => spy.mockRestore());
  return lines;
}
