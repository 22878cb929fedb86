// The lessons, in the order of the page. An ID is part of a link, so it never changes.
import { election, splitVote } from "./lessonelection.js";
import { figure8 } from "./lessonfigure8.js";
import { generals } from "./lessongenerals.js";
import { partition, replication } from "./lessonreplication.js";

export const lessons = [election, replication, splitVote, partition, figure8, generals];
