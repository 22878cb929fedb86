// Questions before the view Data drops the unsaved input of its key editor.

/** @typedef {import("./main.js").App} App */

/** @type {(app:App)=>boolean} */
const hasDraft = (app) => Boolean(app.memory.browser?.editor?.hasChanges);

/**
 * Runs an action that drops the editor. If that has unsaved input, the user must agree first.
 * @type {(app:App, action:()=>void)=>Promise<void>}
 */
export async function leaveEditor(app, action) {
  const text = "The key that you are editing has changes that are not saved.";
  if (hasDraft(app) && !(await app.confirm("Discard the changes", text))) return;
  action();
  app.draw();
}

/** Makes the browser ask before it reloads or closes a page with unsaved input. @param {App} app */
export function guardUnload(app) {
  window.onbeforeunload = (event) => {
    if (hasDraft(app)) event.preventDefault();
  };
}
