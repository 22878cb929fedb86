// Refs that act on an element when it first appears.

/** @type {(act:(e:HTMLElement)=>void)=>(e:HTMLElement|null)=>void} */
const once = (act) => (e) => {
  if (!e || e.dataset.shown) return;
  e.dataset.shown = "true";
  queueMicrotask(() => act(e)); // when the frame is complete
};

export const reveal = once((e) => e.scrollIntoView({ block: "nearest" }));

export const focus = once((e) => e.focus({ preventScroll: true }));
