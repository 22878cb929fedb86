// The token with which this tab calls the node. It is kept in sessionStorage, so a reload keeps it and
// other tabs do not see it, and it is sent only in the Authorization header.

const storageKey = `drystone.token ${new URL("..", import.meta.url).pathname}`;

/** Runs an action on sessionStorage, which a browser may forbid. @param {(storage:Storage)=>any} action */
export function withStorage(action) {
  try {
    return action(sessionStorage);
  } catch {
    return null;
  }
}

/** @type {string} */
let token = withStorage((s) => s.getItem(storageKey)) || "";

export const hasToken = () => token !== "";

/** @param {string} value "" forgets the token */
export function setToken(value) {
  token = value;
  withStorage((s) => (value ? s.setItem(storageKey, value) : s.removeItem(storageKey)));
}

/** @returns {Object<string,string>} the header that authenticates a request, if there is a token */
export const authorization = () => (token ? { Authorization: `Bearer ${token}` } : {});

// The page takes no backups, so "backup" shows the same as "metrics".
const roles = ["metrics", "backup", "read", "write", "admin"];

/** Reports whether a role includes another. @type {(role:string, needed:string)=>boolean} */
export const includes = (role, needed) => roles.indexOf(role) >= roles.indexOf(needed);
