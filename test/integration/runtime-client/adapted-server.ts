import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { NODE } from './build.ts';

/** A web server in a process, which gets its requests as from the Lambda Web Adapter. */
export class AdaptedServer {
  #process: ChildProcess | undefined;
  #origin = '';

  /** Resolves when the server passes the adapter's readiness check, which has no header. */
  async start(command: readonly string[], variables: NodeJS.ProcessEnv): Promise<void> {
    const port = await findFreePort();
    const env = { ...variables, AWS_LAMBDA_FUNCTION_NAME: 'site', PORT: `${port}` };
    this.#origin = `http://127.0.0.1:${port}`;
    this.#process = spawn(NODE, command, { env, stdio: ['ignore', 'ignore', 'inherit'] });
    while (((await fetch(this.#origin).catch(() => undefined))?.status ?? 500) >= 500) {
      if (this.#process.exitCode !== null) throw new Error('the server has ended');
      await sleep(200);
    }
  }

  /** Returns status and body, and freezes the process as soon as they have arrived. */
  async post(path: string, timeoutMs = 30_000): Promise<string> {
    const context = { request_id: 'request', deadline: Date.now() + timeoutMs };
    const headers = { 'x-amzn-lambda-context': JSON.stringify(context) };
    const signal = AbortSignal.timeout(timeoutMs);
    this.#process?.kill('SIGCONT');
    const response = await fetch(this.#origin + path, { method: 'POST', headers, signal });
    const body = await response.text();
    this.#process?.kill('SIGSTOP');
    return `${response.status} ${body}`;
  }

  stop(): void {
    this.#process?.kill('SIGKILL');
  }
}

async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
