// The lessons, in the order of the page. An ID is part of a link, so it never changes.
import { election, splitVote } from "./lessonelection.js";
import { figure8 } from "./lessonfigure8.js";
import { first } from "./lessonfirst.js";
import { generals } from "./lessongenerals.js";
import { membership } from "./lessonmembership.js";
import { partition } from "./lessonpartition.js";
import { replication } from "./lessonreplication.js";
import { terms } from "./lessonterms.js";

export const lessons = [
  first,
  terms,
  election,
  replication,
  splitVote,
  partition,
  figure8,
  membership,
  generals,
];

/** @typedef {import("./lessonrun.js").Lesson} Lesson */

/** @param {Lesson} lesson */
export const linkOf = (lesson) => `#lesson=${lesson.id}`;

/** @type {(lesson:Lesson)=>Lesson|undefined} */
export const lessonAfter = (lesson) => lessons[lessons.indexOf(lesson) + 1];
