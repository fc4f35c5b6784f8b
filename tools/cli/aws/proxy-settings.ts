import { misuse } from '../../admin/misuse.ts';

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[?::1\]?)$/;

/** `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, by the rules of the AWS CLI. */
export class ProxySettings {
  readonly https: URL | undefined;
  readonly http: URL | undefined;
  readonly #exceptions: readonly string[];

  /** Returns `undefined` if every request goes out directly. @throws `invalid-argument` */
  static read(environment: NodeJS.ProcessEnv): ProxySettings | undefined {
    const exceptions = readVariable(environment, 'NO_PROXY')
      .toLowerCase()
      .split(/[\s,]+/);
    if (exceptions.includes('*')) return undefined;
    const settings = new ProxySettings(environment, exceptions.filter(Boolean));
    return (settings.https ?? settings.http) && settings;
  }

  private constructor(environment: NodeJS.ProcessEnv, exceptions: readonly string[]) {
    this.https = readProxy(environment, 'HTTPS_PROXY');
    this.http = readProxy(environment, 'HTTP_PROXY');
    this.#exceptions = exceptions;
  }

  /** Returns the `proxyEnv` of an agent. In Node's `NO_PROXY`, only a leading dot includes subdomains. */
  forNode(proxy: URL): NodeJS.ProcessEnv {
    const hosts = this.#exceptions.map((exception) => exception.replace(/^\*?\.|[[\]]/g, ''));
    // Another machine can't reach what listens on this one, such as `holdfast dev`.
    const local = LOOPBACK.test(proxy.hostname) ? [] : ['localhost,127.0.0.0-127.255.255.255,::1'];
    const NO_PROXY = [...hosts.flatMap((host) => [host, `.${host}`]), ...local].join();
    return { HTTP_PROXY: proxy.href, HTTPS_PROXY: proxy.href, NO_PROXY };
  }

  /** Describes the settings without user names and passwords. */
  describe(): string {
    const route = (proxy: URL | undefined) => (proxy ? `through ${proxy.origin}` : 'directly');
    const except = this.#exceptions.length === 0 ? '' : `, except ${this.#exceptions.join(', ')}`;
    return `HTTPS ${route(this.https)}, HTTP ${route(this.http)}${except}`;
  }
}

/** The name in lower case wins, even if its value is empty. */
function readVariable(environment: NodeJS.ProcessEnv, name: string): string {
  return (environment[name.toLowerCase()] ?? environment[name] ?? '').trim();
}

function readProxy(environment: NodeJS.ProcessEnv, name: string): URL | undefined {
  const text = readVariable(environment, name);
  if (text === '') return undefined;
  try {
    const url = new URL(text.includes('://') ? text : `http://${text}`);
    // Throws for a stray `%`, which would otherwise fail every request.
    decodeURIComponent(`${url.username}:${url.password}`);
    // With a `/` or `#` in a password, its first part would pass for a port.
    const isWhole = !`${url.pathname}${url.search}${url.hash}`.includes('@');
    if (isWhole && /^https?:$/.test(url.protocol)) return url;
  } catch {
    // The error would show the value, which may contain a password.
  }
  const message =
    `${name} (or ${name.toLowerCase()}) is not the address of an HTTP or HTTPS proxy: write it as ` +
    'http://user:password@proxy.example.com:3128, with special characters percent-encoded';
  throw misuse(message);
}
