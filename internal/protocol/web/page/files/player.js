// The player is a clock that can stop, slow down and go back. What it shows is up to the scene.

export const speeds = [
  1,
  1 / 2,
  1 / 5,
  1 / 10,
  1 / 20,
  1 / 50,
  1 / 100,
  1 / 200,
  1 / 500,
  1 / 1000,
];

export class Player {
  constructor() {
    this.at = 0; // the moment that is shown, in ms of the recording
    this.speed = 1;
    this.paused = false;
    this.back = false;
    this.follows = true; // stays at the end of what there is
    this.stopAt = Infinity; // playback pauses at this moment
    /** Where slow motion goes, unless the user chooses a moment first. @type {import("./target.js").Target|null} */
    this.target = null;
  }

  /**
   * Goes on by so much real time. edge is the latest moment that can be shown; that of a model waits
   * for the player.
   * @param {number} ms
   * @param {number} first
   * @param {number} edge
   * @param {boolean} waits
   * @param {(from:number)=>number} advance returns the next moment of forward playback
   */
  tick(ms, first, edge, waits, advance) {
    if (this.paused) return;
    if (this.follows && !this.back && (this.speed === 1 || waits)) {
      this.at = edge;
      return;
    }
    this.at = this.back ? this.at - ms * this.speed : advance(this.at);
    if (this.at >= this.stopAt)
      return void Object.assign(this, {
        at: this.stopAt,
        stopAt: Infinity,
        paused: true,
        follows: false,
      });
    if (this.at >= edge) {
      this.at = edge;
      this.follows = true;
    } else {
      this.follows = false;
    }
    if (this.at <= first) {
      this.at = first;
      if (this.back) {
        this.back = false;
        this.paused = true;
      }
    }
  }

  toggle() {
    this.paused = !this.paused;
    this.back = false;
    if (this.paused) this.follows = false;
  }

  rewind() {
    this.target = null;
    this.back = !this.back;
    this.paused = false;
    this.follows = false;
  }

  /** Shows the end, at full speed. */
  live() {
    Object.assign(this, { speed: 1, paused: false, back: false, follows: true, stopAt: Infinity });
  }

  /** @param {number} at */
  seek(at) {
    this.target = null;
    this.at = at;
    this.back = false;
    this.follows = false;
  }

  /** @param {number} step faster: -1, slower: 1 */
  slower(step) {
    const i = speeds.indexOf(this.speed) + step;
    this.speed = speeds[Math.max(0, Math.min(speeds.length - 1, i))];
  }
}
