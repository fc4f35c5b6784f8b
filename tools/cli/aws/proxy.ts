import { Agent } from 'node:http';
import { Agent as HttpsAgent, type RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import type { HoldfastOptions } from '../../../lib/core/runtime/options.ts';
import { CONNECTION_TIMEOUT_MS } from '../../../lib/core/table/dynamo/agent.ts';
import type { ProxySettings } from './proxy-settings.ts';

/** Connections through the proxies of the environment. */
export interface ProxyConnections extends Disposable {
  /** For any client of the AWS SDK. */
  readonly clientConfig: HoldfastOptions['clientConfig'];
}

export function openProxy(settings: ProxySettings): ProxyConnections {
  const { http, https } = settings;
  const httpAgent = http && new Agent({ keepAlive: true, proxyEnv: settings.forNode(http) });
  const httpsAgent = https && new TunnelAgent(https, settings);
  const requestHandler = { connectionTimeout: CONNECTION_TIMEOUT_MS, httpAgent, httpsAgent };
  // The SDK gives the inner `clientConfig` to the clients that fetch credentials. That of IAM
  // Identity Center does not inherit the handler.
  const clientConfig = { requestHandler, clientConfig: { requestHandler } };
  return { clientConfig, [Symbol.dispose]: () => httpsAgent?.closeTunnels() };
}

class TunnelAgent extends HttpsAgent {
  readonly #proxy: URL;
  readonly #sockets = new Set<Duplex>();

  constructor(proxy: URL, settings: ProxySettings) {
    super({ keepAlive: true, proxyEnv: settings.forNode(proxy) });
    this.#proxy = proxy;
  }

  override createConnection(
    options: RequestOptions,
    done?: (error: Error | null, socket: Duplex) => void,
  ): Duplex | null | undefined {
    const socket = super.createConnection(options, (error, tunnel) =>
      done?.(error && this.#explainRefusal(error), tunnel),
    );
    if (socket) this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
    return socket;
  }

  /** `destroy()` overlooks a socket that waits for a silent proxy, which keeps the process alive. */
  closeTunnels(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #explainRefusal(error: Error & { readonly statusCode?: number }): Error {
    const { statusCode: proxyStatus } = error;
    if (proxyStatus === undefined) return error;
    const advice = proxyStatus === 407 ? ': check the user and password in HTTPS_PROXY' : '';
    const message = `the proxy ${this.#proxy.origin} refused it with status ${proxyStatus}${advice}`;
    // Node gives a failed connection this `syscall`, by which the library knows that nothing was sent.
    return Object.assign(new Error(message), { syscall: 'connect', proxyStatus });
  }
}
