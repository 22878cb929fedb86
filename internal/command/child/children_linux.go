package child

import (
	"os"
	"strconv"
	"strings"
)

// Most jobs leave no process behind. This file proves that from the children of this process, so
// that the end of a job does not have to list all processes of the machine.
//
// This process adopts orphans, so each process of a job is one of its children, or descends from
// one. That child belongs to the same job. It remains a child until it is reaped, even if it forks
// and exits. So if all children belong to other jobs, the job has no process.

// hasNoProcess reports whether it is certain that the job has no process. The caller holds groupsMu
// and reapMu, so no child is started or reaped meanwhile.
func (g *group) hasNoProcess() bool {
	if !adoptsOrphans || groups[g.id] == g {
		return false
	}
	pids, isComplete := children()
	if !isComplete {
		return false
	}
	for _, pid := range pids {
		leadsJob := groups[pid] != nil
		if !leadsJob && !g.isOtherJob(tagOf(pid)) {
			return false
		}
	}
	return true
}

// isOtherJob reports whether tag is the tag of another running job. The caller holds reapMu.
func (g *group) isOtherJob(tag uint64) bool {
	for other := range jobStarts {
		if other != g && other.tag == tag {
			return true
		}
	}
	return false
}

// children returns the IDs of the children of this process. If isComplete is true, they include
// each child that existed before the call. The caller holds groupsMu and reapMu.
//
// Linux keeps a list of children for each thread, unless it was built without
// CONFIG_PROC_CHILDREN. A read of that list can skip a child if an earlier child leaves the list.
// That happens when the child is reaped, which the locks prevent, or when the thread ends. The
// children of that thread then move to the main thread, which never ends in a Go program. So the
// main thread is read last.
func children() (pids []int, isComplete bool) {
	if !isOwnProc() {
		return nil, false
	}
	entries, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return nil, false
	}
	mainThread := strconv.Itoa(os.Getpid())
	var threads []string
	for _, entry := range entries {
		if entry.Name() != mainThread {
			threads = append(threads, entry.Name())
		}
	}
	for _, thread := range append(threads, mainThread) {
		list, err := os.ReadFile("/proc/self/task/" + thread + "/children")
		if err != nil {
			return nil, false // if the thread has ended, ReadDir may have skipped another thread
		}
		for field := range strings.FieldsSeq(string(list)) {
			pid, _ := strconv.Atoi(field)
			pids = append(pids, pid)
		}
	}
	return pids, true
}
