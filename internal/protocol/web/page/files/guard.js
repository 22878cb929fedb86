// Keeps the token from a port that requires TLS. A page that came by plain HTTP may stay open while
// its node restarts with TLS, and would then send the token unencrypted with each poll.

const trustMs = 2000; // for which a response shows that a node still serves plain HTTP

/** When each node has last responded, unless it has failed since. @type {Map<string, number>} */
const respondedAt = new Map();

/** @param {URL} node */
const isPlainAndRemote = ({ protocol, hostname }) =>
  protocol === "http:" && !/^(localhost|127\.[0-9.]+|\[::1\])$/.test(hostname);

/**
 * Reports whether a response shows that its port serves plain HTTP. A proxy may hide a route. A port
 * that requires TLS responds with 400 or a redirect, and a proxy's 502 reveals nothing.
 * @param {Response} r
 */
const acceptsPlain = (r) =>
  !r.url.startsWith("https:") && (r.ok || [401, 403, 404].includes(r.status));

/**
 * Is like fetch, but first requests /livez without the token, unless the node has just responded. If
 * that check fails, it returns the response to the check.
 * @param {string|URL} base the URL of the node's page
 * @param {string|URL} url
 * @param {RequestInit & {headers:Object<string,string>}} options
 */
export async function fetchGuarded(base, url, options) {
  const node = new URL(base);
  if (!options.headers.Authorization || !isPlainAndRemote(node)) return fetch(url, options);
  try {
    if (Date.now() - (respondedAt.get(node.href) || 0) >= trustMs) {
      const { signal } = options;
      const check = await fetch(new URL("livez", node), { cache: "no-store", signal });
      if (check.ok && !acceptsPlain(check)) throw new Error(`${node} requires TLS`);
      if (!acceptsPlain(check)) {
        respondedAt.delete(node.href);
        return check;
      }
    }
    const r = await fetch(url, options);
    respondedAt.set(node.href, acceptsPlain(r) ? Date.now() : 0);
    return r;
  } catch (error) {
    respondedAt.delete(node.href);
    throw error;
  }
}
