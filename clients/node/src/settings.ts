/** Reads a client's settings from its options, or else from the environment. */
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { createSecureContext, type SecureContext } from "node:tls";
import { X509Certificate } from "node:crypto";

const devCluster = "127.0.0.1:12380,127.0.0.1:22380,127.0.0.1:32380";
const maxPemBytes = 16 << 20;

/** The options of a client that say how to reach the cluster. */
export interface ConnectionOptions {
  /**
   * All nodes, as `host:port` or URLs, in an array or separated by commas. The default is
   * DRYSTONE_ENDPOINTS, or else the nodes of `drystone dev`.
   */
  endpoints?: string | readonly string[] | undefined;
  /** A token with the role `write`. The default is DRYSTONE_TOKEN. */
  token?: string | undefined;
  /** The path of the cluster's ca.pem. With it, `host:port` means HTTPS. The default is DRYSTONE_CA. */
  ca?: string | undefined;
  /** The path of a PEM file with a certificate and its key. The default is DRYSTONE_CLIENT_CERT. */
  clientCert?: string | undefined;
}

/** The address of a node, or of a proxy in front of nodes. */
export interface Endpoint {
  url: string;
  usesTls: boolean;
  host: string;
  port: number;
  /** The value of the header Host. */
  authority: string;
  /** The path under which a proxy serves the API. */
  prefix: string;
}

export interface Settings {
  endpoints: Endpoint[];
  token: string;
  /** An absolute path, or "" for the CAs of Node.js. */
  ca: string;
  /** An absolute path, or "". */
  clientCert: string;
}

/** Returns the settings, or throws a TypeError. */
export function readSettings(options: ConnectionOptions): Settings {
  let ca = readPath(options.ca, "ca", "DRYSTONE_CA");
  if (ca && statSync(ca, { throwIfNoEntry: false })?.isDirectory()) {
    ca = resolve(ca, "ca.pem");
  }
  const clientCert = readPath(options.clientCert, "clientCert", "DRYSTONE_CLIENT_CERT");
  const endpoints = readEndpoints(options.endpoints, ca || clientCert ? "https" : "http");
  const token = readToken(options.token);
  const plain = endpoints.find((endpoint) => !endpoint.usesTls);
  if (token && (ca || clientCert) && plain) {
    throw new TypeError(
      `the endpoint ${plain.url} has no TLS, but a CA or a certificate is set, so the token is ` +
        "meant for TLS: use https:// or host:port",
    );
  }
  return { endpoints, token, ca, clientCert };
}

function readPath(given: unknown, option: string, variable: string): string {
  const path = given ?? process.env[variable] ?? "";
  if (typeof path !== "string" || path.includes("-----BEGIN")) {
    throw new TypeError(`${option} and ${variable} take the path of a file, not its content`);
  }
  return path && resolve(path); // a job may change the working directory
}

function readToken(given: unknown): string {
  const token = given ?? process.env.DRYSTONE_TOKEN ?? "";
  if (typeof token !== "string" || !/^[!-~]*$/.test(token.trim())) {
    const source = given === undefined ? "DRYSTONE_TOKEN" : "the token";
    throw new TypeError(`${source} must be a string of printable ASCII without spaces`);
  }
  return token.trim();
}

function readEndpoints(given: ConnectionOptions["endpoints"], scheme: string): Endpoint[] {
  const source = given === undefined ? "DRYSTONE_ENDPOINTS" : "the option endpoints";
  const list = given ?? (process.env.DRYSTONE_ENDPOINTS?.trim() || devCluster);
  const addresses = String(list).match(/[^,\s]+/g);
  if (!addresses) {
    throw new TypeError(`${source} has no address`);
  }
  return addresses.map((address) => parseEndpoint(address, scheme, source));
}

function parseEndpoint(address: string, scheme: string, source: string): Endpoint {
  if (/[@?#]/.test(address)) {
    // The message must not repeat a password or a token.
    throw new TypeError(
      `${source} has an address with a user, a password, a query or a fragment: remove it, and ` +
        "pass a token in DRYSTONE_TOKEN or the option token",
    );
  }
  const full = address.startsWith(":") ? `localhost${address}` : address; // a listen address
  const url = URL.parse(full.includes("://") ? full : `${scheme}://${full}`);
  if (!url || !/^https?:$/.test(url.protocol) || !/[:/]/.test(full)) {
    throw new TypeError(
      `${source} has ${JSON.stringify(address)}, which is neither host:port nor a URL such as ` +
        "https://host:port",
    );
  }
  const usesTls = url.protocol === "https:";
  const prefix = url.pathname.replace(/\/+$/, "");
  return {
    url: url.origin + prefix,
    usesTls,
    host: url.hostname.replace(/^\[|\]$/g, ""),
    port: Number(url.port || (usesTls ? 443 : 80)),
    authority: url.host,
    prefix,
  };
}

/** Loads the TLS files of the settings, or throws a TypeError. */
export function loadTls({ ca, clientCert }: Settings): SecureContext {
  let authorities: string[] | undefined;
  try {
    authorities = ca ? readCertificates(ca) : undefined;
  } catch (error) {
    throw fileError(error, ca, "DRYSTONE_CA, or the option ca, must name the cluster's ca.pem");
  }
  try {
    const pem = clientCert ? readPem(clientCert) : undefined;
    return createSecureContext({ ca: authorities, cert: pem, key: pem });
  } catch (error) {
    throw fileError(
      error,
      clientCert,
      "DRYSTONE_CLIENT_CERT, or the option clientCert, must name one PEM file with a certificate " +
        "and its unencrypted key",
    );
  }
}

function fileError(cause: unknown, path: string, advice: string): TypeError {
  return new TypeError(`cannot load ${path}: ${(cause as Error).message}. ${advice}.`);
}

/** Returns the certificates of a file. Node.js itself would ignore one that is damaged. */
function readCertificates(path: string): string[] {
  const blocks = readPem(path).match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g);
  if (!blocks) {
    throw new Error("it has no certificate in PEM format, or is not in UTF-8");
  }
  return blocks.map((block) => new X509Certificate(block).toString());
}

/** Returns the text of a PEM file that may be indented, or joined without a line break. */
function readPem(path: string): string {
  const status = statSync(path);
  if (!status.isFile() || status.size === 0 || status.size > maxPemBytes) {
    throw new Error("it is not a regular file of 1 byte to 16 MiB");
  }
  const text = readFileSync(path, "utf8").replaceAll("-----BEGIN", "\n-----BEGIN");
  return text.replace(/\s*[\r\n]\s*/g, "\n") + "\n";
}
