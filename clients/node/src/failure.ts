/** Classifies why an attempt at a request has failed. */
import type { Endpoint } from "./settings.ts";

export type Outcome = "not_applied" | "applied" | "unknown";

/** What may help after a failure: a retry at any endpoint, another endpoint, or nothing. */
export type Remedy = "retry" | "elsewhere" | "none";

/** The error of an attempt. It holds no request and no socket, through which a token could leak. */
export class Failure extends Error {
  readonly outcome: Outcome;
  readonly remedy: Remedy;
  /** The node's error code. */
  code: string | undefined;
  /** The status of the node's response, or 0. */
  status = 0;
  /** An ack has ended the lease that the request names. */
  isAcknowledged = false;
  /** The endpoint was silent, or the body has not arrived in time. */
  hasTimedOut = false;

  constructor(message: string, outcome: Outcome, remedy: Remedy, code?: string) {
    super(message);
    this.outcome = outcome;
    this.remedy = remedy;
    this.code = code;
  }
}

/** With these statuses, a proxy objects to the request itself, so waiting would not help. */
const proxyRefusals = new Set([400, 401, 403, 407, 413, 414, 431]);

function isTransientStatus(status: number): boolean {
  return status === 408 || status === 429 || status >= 500;
}

/** Returns a response's JSON object, or an empty object if it has another format. */
export function parseObject(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text)) as Record<string, unknown>;
  } catch {
    return {};
  }
}

/**
 * Returns the failure for a response that is not the expected reply. If a node has replied at the
 * endpoint before, another server's response probably comes from a proxy that is reloading.
 */
export function classifyResponse(
  endpoint: Endpoint,
  status: number,
  text: string,
  wasNode: boolean,
): Failure {
  const { code, outcome, detail, next, acknowledged } = parseObject(text);
  if (status === 200 || typeof code !== "string" || typeof outcome !== "string") {
    // The body stays out of the message, because a server may echo the request with its token.
    const isTransient = isTransientStatus(status) || (wasNode && !proxyRefusals.has(status));
    return new Failure(
      `${endpoint.url} has sent a response with status ${status} that is not from drystone`,
      status >= 400 && status < 500 ? "not_applied" : "unknown",
      isTransient ? "retry" : "elsewhere",
    );
  }
  let remedy: Remedy = "none";
  let advice = typeof next === "string" ? next : "";
  if (isTransientStatus(status) || code === "outcome_unknown") {
    remedy = "retry";
  } else if (code === "tls_required") {
    remedy = "elsewhere"; // another node may allow plain HTTP
    advice = "Set DRYSTONE_CA, or the option ca, and use https:// or host:port.";
  } else if (code === "unauthenticated") {
    advice = "Check DRYSTONE_TOKEN, or the option token.";
  }
  const message = `${endpoint.url}: ${code}: ${typeof detail === "string" ? detail : ""} ${advice}`;
  const failure = new Failure(message.trim(), outcome as Outcome, remedy, code);
  failure.status = status;
  failure.isAcknowledged = acknowledged === true;
  failure.hasTimedOut = code === "body_timeout";
  return failure;
}

/** Returns the failure of an attempt that has got no complete response. */
export function classifySocketError(
  endpoint: Endpoint,
  error: NodeJS.ErrnoException,
  mayHaveArrived: boolean,
): Failure {
  const code = error.code ?? "";
  const mistake = (problem: string): Failure =>
    new Failure(endpoint.url + problem, "not_applied", "elsewhere");
  if (/ALERT_.*(CERTIFICATE|UNKNOWN_CA)/.test(code)) {
    return mistake(
      ` requires a valid client certificate (${code}). Check DRYSTONE_CLIENT_CERT, or the ` +
        "option clientCert, and that this is not a node's peer port.",
    );
  }
  if (!mayHaveArrived && /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(code)) {
    return mistake(" does not use TLS. Use http://, and set no CA.");
  }
  if (!mayHaveArrived && /CERT|UNABLE_TO_|INVALID_(CA|PURPOSE)/.test(code)) {
    // Node.js goes on to advise the system's CAs, to which a cluster's CA must not be added.
    const problem = error.message.replace(/; if the root CA.*/s, "");
    return mistake(
      `: ${problem}. Check DRYSTONE_CA, or the option ca: it names the cluster's ca.pem.`,
    );
  }
  const outcome = mayHaveArrived ? "unknown" : "not_applied";
  const failure = new Failure(`${endpoint.url}: ${error.message || code}`, outcome, "retry");
  failure.hasTimedOut = mayHaveArrived && code === "ETIMEDOUT";
  return failure;
}

/** Reports whether the lease that a request names no longer exists. Leases end with their stack. */
export function hasLeaseEnded(failure: Failure): boolean {
  return failure.code === "lease_lost" || failure.code === "no_such_stack";
}
