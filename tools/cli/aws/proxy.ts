import { setMaxListeners } from 'node:events';
import { Agent, type ClientRequest } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import { HttpProxyAgent } from 'http-proxy-agent';
import { HttpsProxyAgent } from 'https-proxy-agent';
import type { HoldfastOptions } from '../../../lib/core/runtime/options.ts';
import { CONNECTION_TIMEOUT_MS } from '../../../lib/core/table/dynamo/agent.ts';
import type { ProxySettings } from './proxy-settings.ts';

/** Connections through the proxies of the environment. */
export interface ProxyConnections extends Disposable {
  /** For any client of the AWS SDK. */
  readonly clientConfig: HoldfastOptions['clientConfig'];
}

interface Target extends Pick<ConnectionOptions, 'checkServerIdentity'> {
  readonly host: string;
  readonly port: number;
  readonly secureEndpoint?: boolean;
}

/** The method by which Node gives a request to an agent. Its types leave it out. */
interface Dispatcher {
  addRequest(request: ClientRequest, target: Target): void;
}

export function openProxy(settings: ProxySettings): ProxyConnections {
  const { http, https } = settings;
  // An agent forgets a socket that waits for a silent proxy, and that keeps the process alive.
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const direct = { keepAlive: true };
  const proxied = { keepAlive: true, signal: closing.signal };
  const httpAgent =
    http && new RoutingAgent(settings, new HttpProxyAgent(http, proxied), new Agent(direct));
  const httpsAgent =
    https &&
    new RoutingAgent(settings, new HttpsProxyAgent(https, proxied), new HttpsAgent(direct));
  const requestHandler = { connectionTimeout: CONNECTION_TIMEOUT_MS, httpAgent, httpsAgent };
  // The SDK gives the inner `clientConfig` to the clients that fetch credentials. That of IAM
  // Identity Center does not inherit the handler.
  const clientConfig = { requestHandler, clientConfig: { requestHandler } };
  return { clientConfig, [Symbol.dispose]: () => closing.abort() };
}

/** Chooses the way for each request, because credentials come from other hosts than the table. */
class RoutingAgent extends Agent implements Dispatcher {
  readonly #settings: ProxySettings;
  readonly #proxied: Agent & { readonly proxy: URL };
  readonly #direct: Agent;

  constructor(settings: ProxySettings, proxied: Agent & { readonly proxy: URL }, direct: Agent) {
    super({ keepAlive: true });
    this.#settings = settings;
    this.#proxied = proxied;
    this.#direct = direct;
    const { protocol, defaultPort } = direct as Agent & { protocol: string; defaultPort: number };
    Object.assign(this, { protocol, defaultPort });
    // One pool, in which the library finds the idle sockets that it drops after a failure.
    for (const agent of [proxied, direct]) Object.assign(agent, { freeSockets: this.freeSockets });
  }

  addRequest(request: ClientRequest, target: Target): void {
    const { proxy } = this.#proxied;
    const isDirect = this.#settings.bypasses(proxy, target.host, Number(target.port));
    if (!isDirect) reportRefusal(request, proxy);
    const agent = (isDirect ? this.#direct : this.#proxied) as Agent & Dispatcher;
    agent.addRequest(request, {
      ...target,
      // The SDK names no protocol. The agents would guess it, and not find their sockets again.
      secureEndpoint: this.#direct instanceof HttpsAgent,
      // In a tunnel to an IP address, Node would compare the certificate with the proxy's name.
      checkServerIdentity: (_, certificate) => checkServerIdentity(target.host, certificate),
    });
  }

  override destroy(): void {
    this.#proxied.destroy();
    this.#direct.destroy();
  }
}

/** Otherwise the SDK takes the proxy's error page for the service's response, and can't parse it. */
function reportRefusal(request: ClientRequest, proxy: URL): void {
  request.once('proxyConnect', ({ statusCode = 200 }: { readonly statusCode?: number }) => {
    if (statusCode === 200) return;
    const advice = statusCode === 407 ? ': check the user and password in HTTPS_PROXY' : '';
    const message = `the proxy ${proxy.origin} refused it with status ${statusCode}${advice}`;
    // The same property that Node sets, which shows that nothing was sent.
    const syscall = 'connect';
    request.emit('error', Object.assign(new Error(message), { syscall, proxyStatus: statusCode }));
  });
}
