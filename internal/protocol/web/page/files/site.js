/** Whether this is the static site of `make site`, which has no node behind it. */
export const isSite = "site" in document.documentElement.dataset;
